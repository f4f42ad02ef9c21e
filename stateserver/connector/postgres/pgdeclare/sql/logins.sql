-- A proxy changes current_user, but the session stays that of the job's login, which may see more than a view's owner (rule D11).

-- Returns patterns for code that asks for the session's login: one for the text of a function, and one for a stored expression.
-- A setting tells the login too, if only one of the two roles has it. A stored constant is a list of bytes, and 12 stands for SESSION_USER.
CREATE OR REPLACE FUNCTION holdfast.login_patterns(reader oid, OUT in_text text, OUT in_tree text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    routines name[] := '{session_user, system_user, pg_backend_pid, pg_stat_get_activity, pg_stat_get_backend_userid}';
    settings text[] := '{session_authorization, is_superuser}'::text[] || ARRAY(
        SELECT split_part(setting, '=', 1) FROM pg_db_role_setting, unnest(setconfig) setting
        WHERE setrole IN (reader, quote_ident(session_user)::regrole) AND setting ~ '^[^=]+[.][^=]+='
            AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
        GROUP BY setting HAVING count(DISTINCT setrole) = 1);
BEGIN
    in_text := format('[[:<:]](%s|pg_stat_(activity|ssl|gssapi))[[:>:]]|([''$]|show[[:space:]"]+)(%s|session[[:space:]]+authorization)[[:>:]]',
        array_to_string(routines, '|'), regexp_replace(array_to_string(settings, '|'), '[^|[:alnum:]]', '.', 'g'));
    in_tree := format('SQLVALUEFUNCTION :op 12 |:funcid (%s) | (%s) []]',
        (SELECT string_agg(oid::text, '|') FROM pg_proc WHERE proname = ANY (routines) AND oid < 16384),
        (SELECT string_agg((
            SELECT string_agg(format('(%s|%s)', ascii(lower(letter COLLATE "C")), ascii(upper(letter COLLATE "C"))), ' ' ORDER BY place)
            FROM regexp_split_to_table(setting, '') WITH ORDINALITY letters (letter, place)), '|') FROM unnest(settings) setting));
END $$;

CREATE OR REPLACE FUNCTION holdfast.is_of_extension(routine oid) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_proc'::regclass AND objid = routine AND deptype = 'e');
END $$;

-- Returns what an object may use when `reader` reads or calls it. The table of a declared view stands for its query, which may be inlined.
CREATE OR REPLACE FUNCTION holdfast.used_by(kind oid, given oid, reader oid, path text) RETURNS TABLE (class oid, object oid)
LANGUAGE plpgsql STABLE ROWS 5 SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    body text;
BEGIN
    IF kind = 'pg_class'::regclass THEN
        RETURN QUERY
        SELECT r.tableoid, r.oid FROM pg_class v, pg_rewrite r WHERE v.oid = given AND relkind = 'v' AND ev_class = given AND rulename = '_RETURN'
        UNION ALL
        SELECT p.tableoid, p.oid FROM pg_class t, pg_policy p
        WHERE t.oid = given AND polrelid = given AND polcmd IN ('r', '*') AND relrowsecurity AND (relforcerowsecurity OR NOT pg_has_role(reader, relowner, 'USAGE'))
        UNION ALL
        SELECT kind, tgrelid FROM pg_depend JOIN pg_trigger link ON link.oid = objid
        WHERE refclassid = kind AND refobjid = given AND classid = 'pg_trigger'::regclass AND tgname = 'use_holdfast_drop_view'
            AND holdfast.owner_of(tgrelid::regclass) = reader AND holdfast.owner_of(given::regclass) = reader;
        RETURN;
    END IF;
    RETURN QUERY SELECT refclassid, refobjid FROM pg_depend
    WHERE classid = kind AND objid = given AND refclassid IN ('pg_class'::regclass, 'pg_proc'::regclass, 'pg_operator'::regclass);
    SELECT prosrc INTO body FROM pg_proc f JOIN pg_language l ON l.oid = prolang
    WHERE kind = f.tableoid AND f.oid = given AND lanname NOT IN ('c', 'internal') AND prosrc <> '';
    IF FOUND THEN
        RETURN QUERY
        SELECT * FROM holdfast.named_by(given, reader, path)
        UNION ALL
        SELECT kind, routine FROM (
            SELECT oprcode::oid FROM pg_operator WHERE oid >= 16384 AND strpos(replace(body, '!=', '<>'), oprname) > 0
            UNION
            SELECT castfunc FROM pg_cast WHERE oid >= 16384) unnamed (routine)
        WHERE routine >= 16384 AND NOT holdfast.is_of_extension(routine);
    END IF;
END $$;

-- Describes the code of an object. `gate` names the object if it is not the reader's own, and `guards` is set if it also decides what
-- the reader may see. is_opaque is set if the code does not show what it reads and calls.
CREATE OR REPLACE FUNCTION holdfast.code_of(kind oid, given oid, reader oid,
    OUT gate text, OUT guards boolean, OUT body text, OUT tree text, OUT is_opaque boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    runs_text text := '[[:<:]]([[:alpha:]]+_to_xml[[:alpha:]_]*|ts_stat|ts_rewrite|crosstab[0-9]?|connectby|xpath_table)[[:>:]]';
BEGIN
    IF kind = 'pg_policy'::regclass THEN
        SELECT format('the policy %I on %s', polname, polrelid::regclass), true, polqual INTO gate, guards, tree FROM pg_policy WHERE oid = given;
    ELSIF kind = 'pg_rewrite'::regclass THEN
        SELECT 'the view ' || CASE WHEN is_foreign THEN ev_class::regclass END, is_foreign, ev_action INTO gate, guards, tree
        FROM pg_rewrite, LATERAL (SELECT ev_class >= 16384 AND NOT pg_has_role(reader, holdfast.owner_of(ev_class::regclass)::oid, 'USAGE')) v (is_foreign)
        WHERE oid = given;
    ELSIF kind = 'pg_proc'::regclass THEN
        SELECT 'the function ' || CASE WHEN is_foreign THEN given::regprocedure END, is_foreign AND prosecdef,
            prosrc, concat(proargdefaults, to_json(f) ->> 'prosqlbody'),
            CASE
                WHEN lanname = 'internal' OR is_packaged AND provolatile = 'i' THEN false
                WHEN lanname = 'c' THEN NOT is_packaged OR proname ~ runs_text
                WHEN lanname IN ('sql', 'plpgsql') THEN prosrc ~* ('[[:<:]](execute[[:>:]]|u&")|' || runs_text)
                ELSE true END
        INTO gate, guards, body, tree, is_opaque
        FROM pg_proc f JOIN pg_language l ON l.oid = prolang,
            LATERAL (SELECT given >= 16384 AND NOT pg_has_role(reader, proowner, 'USAGE'), holdfast.is_of_extension(given)) origin (is_foreign, is_packaged)
        WHERE f.oid = given;
    END IF;
    guards := coalesce(guards, false);
    is_opaque := is_opaque OR EXISTS (SELECT FROM regexp_matches(tree, ':funcid ([0-9]+)', 'g') used WHERE (SELECT proname ~ runs_text FROM pg_proc WHERE oid = used[1]::oid));
END $$;

-- Follows some objects through all that they use. Returns the first problem, and whether any code was opaque.
CREATE OR REPLACE FUNCTION holdfast.follow_logins(kinds oid[], objects oid[], reader oid, path text, OUT problem text, OUT met_opaque boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    asks record := holdfast.login_patterns(reader);
BEGIN
    WITH RECURSIVE walk (kind, reached, gate, guards, is_asking, is_opaque) AS (
        SELECT 0::oid, 0::oid, NULL::text, false, false, false
        UNION
        SELECT class, object, behind, walk.guards OR code.guards,
            behind IS NOT NULL AND (code.body ~* asks.in_text OR code.tree ~ asks.in_tree), code.is_opaque
        FROM walk, LATERAL (
            SELECT * FROM unnest(kinds, objects) WHERE kind = 0
            UNION ALL
            SELECT * FROM holdfast.used_by(kind, reached, reader, path) WHERE kind <> 0
        ) used (class, object), holdfast.code_of(class, object, reader) code,
            LATERAL (SELECT CASE WHEN walk.guards THEN walk.gate ELSE coalesce(code.gate, walk.gate) END) label (behind)
    )
    SELECT coalesce(
        min(gate || ' depends on session_user or on another property of the login, which would be that of "holdfast sql serve" and not the owner '
            'of the view; use current_user there') FILTER (WHERE is_asking),
        min(format('%s may depend on session_user, because %s runs dynamic SQL or has another language than SQL and PL/pgSQL; write that in plain SQL, '
            'or let the user of "holdfast sql serve" own the view', gate, pg_describe_object(kind, reached, 0))) FILTER (WHERE is_opaque AND guards)),
        bool_or(is_opaque)
    INTO problem, met_opaque FROM walk WHERE is_asking OR is_opaque;
END $$;

DROP FUNCTION IF EXISTS holdfast.asks_for_login(oid, oid, text, oid), holdfast.login_problem(oid[], oid[], oid);

-- Says why the job's login could get other rows from a definition than its owner, or returns null.
CREATE OR REPLACE FUNCTION holdfast.login_problem(definition oid, reader oid, options text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    path text := substring(options, '"search_path": (.*)pg_temp');
    met record := holdfast.follow_logins(ARRAY['pg_class'::regclass::oid], ARRAY[definition], reader, path);
    kinds oid[];
    objects oid[];
BEGIN
    IF met.problem IS NOT NULL OR met.met_opaque IS NOT TRUE THEN
        RETURN met.problem;
    END IF;
    -- Opaque code may use whatever its owner may.
    SELECT array_agg(tableoid), array_agg(oid) INTO kinds, objects FROM (
        SELECT tableoid, oid FROM pg_class
        WHERE oid >= 16384 AND (relrowsecurity OR relkind = 'v') AND relnamespace <> 'holdfast'::regnamespace AND relname <> 'holdfast_status'
            AND has_any_column_privilege(reader, oid, 'SELECT')
        UNION ALL
        SELECT tableoid, oid FROM pg_proc
        WHERE oid >= 16384 AND prosecdef AND prorettype NOT IN ('trigger'::regtype, 'event_trigger'::regtype) AND has_function_privilege(reader, oid, 'EXECUTE')
    ) usable;
    RETURN (holdfast.follow_logins(kinds, objects, reader, path)).problem || '. The query has dynamic SQL, which may use that object';
END $$;
