-- Turning materialized views into declared views, and back. Both directions write down all steps while the old relations have their
-- names, move those relations aside, and run the steps.

-- Returns the step that has the query of a view between a head and a tail. IS DISTINCT FROM, NULLIF and USING cannot qualify their
-- operators, so the query is printed and parsed with the schemas of its operators in the search path.
CREATE OR REPLACE FUNCTION holdfast.query_step(head text, source regclass, tail text) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET extra_float_digits = 3 SET DateStyle = ISO AS $$
DECLARE
    settings jsonb;
    former jsonb;
    tree text;
    query text;
BEGIN
    SELECT ev_action, jsonb_build_object('array_nulls', 'on', 'xmloption', 'content', 'search_path', concat_ws(', ', 'pg_catalog', (
        SELECT string_agg(DISTINCT oprnamespace::regnamespace::text, ', ') FROM pg_depend JOIN pg_operator o ON o.oid = refobjid
        WHERE classid = r.tableoid AND objid = r.oid AND refclassid = o.tableoid), 'pg_temp'))
    INTO tree, settings FROM pg_rewrite r WHERE ev_class = source AND rulename = '_RETURN';
    former := holdfast.apply(settings);
    query := pg_catalog.pg_get_viewdef(source);
    PERFORM holdfast.apply(former);
    RETURN holdfast.step(concat_ws(' ', head, 'AS', rtrim(query, ';'), tail), settings, holdfast.owner_of(source), tree);
END $$;

CREATE OR REPLACE FUNCTION holdfast.storage_of(relation regclass) RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT concat('USING ', quote_ident(amname), ' TABLESPACE ' || quote_ident(spcname))
    FROM pg_class c JOIN pg_am a ON a.oid = relam LEFT JOIN pg_tablespace s ON s.oid = reltablespace WHERE c.oid = relation
$$;

-- Refuses a relation with something that would silently go away with it.
CREATE OR REPLACE FUNCTION holdfast.refuse_loss(relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    lost text;
BEGIN
    SELECT string_agg(DISTINCT description, ', ') INTO lost FROM (
{losses}
    ) objects (description);
    IF lost IS NOT NULL THEN
        RAISE feature_not_supported USING MESSAGE = format('%s has something that cannot be carried over: %s', relation, lost),
            HINT = 'Remove that first.';
    END IF;
END $$;

-- Locks the relations that will be replaced and the views that read them, and returns the steps that point those views at the successors.
CREATE OR REPLACE FUNCTION holdfast.prepare_swap(replaced regclass[], remedy text) RETURNS jsonb[]
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    readers regclass[] := ARRAY(SELECT holdfast.readers(r) FROM unnest(replaced) r);
    c record;
    steps jsonb[];
BEGIN
    -- A query locks a view before the relations that the view reads.
    FOR c IN
        SELECT relation, relkind, relowner::regrole, reloptions FROM holdfast.downstream(replaced[1]) JOIN pg_class ON oid = relation
        WHERE relation = ANY (replaced || readers) ORDER BY depth DESC
    LOOP
        EXECUTE format('ALTER TABLE %s OWNER TO %s', c.relation, c.relowner); -- LOCK refuses a materialized view
        IF c.relation = ANY (replaced) THEN
            PERFORM holdfast.refuse_loss(c.relation);
        ELSIF c.relkind = 'm' THEN
            RAISE dependent_objects_still_exist USING MESSAGE = format('materialized view %s depends on %s', c.relation, replaced[1]), HINT = remedy;
        ELSE
            steps := steps || holdfast.query_step(
                concat('CREATE OR REPLACE VIEW ', c.relation, ' WITH (' || holdfast.option_list(c.reloptions, '') || ')'), c.relation, '');
        END IF;
    END LOOP;
    RETURN steps;
END $$;

-- Renames a relation, and has the step `creation` put a successor in its place, with the same owner and grants.
CREATE OR REPLACE FUNCTION holdfast.swap(former regclass, creation jsonb) RETURNS regclass
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    name text := former;
    grants jsonb[] := holdfast.grants(former);
    successor regclass;
BEGIN
    EXECUTE format('ALTER TABLE %s RENAME TO %I', former, 'holdfast_former_' || former::oid);
    PERFORM holdfast.run_steps(ARRAY[creation]);
    successor := name;
    EXECUTE format('ALTER TABLE %s OWNER TO %s', successor, holdfast.owner_of(former));
    IF holdfast.grants(successor) IS DISTINCT FROM grants THEN
        PERFORM holdfast.make_private(successor);
        EXECUTE format('REVOKE ALL ON %s FROM %s', successor, holdfast.owner_of(former));
        PERFORM holdfast.run_steps(grants);
    END IF;
    IF holdfast.grants(successor) IS DISTINCT FROM grants THEN
        RAISE invalid_grant_operation USING MESSAGE = format('the grants on %s cannot be repeated by their grantors', name),
            HINT = 'Revoke them, and have the owner grant them.';
    END IF;
    RETURN successor;
END $$;

CREATE OR REPLACE FUNCTION holdfast.drop_replaced(replaced regclass[], successors regclass[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    obstacles text;
BEGIN
    FOR i IN REVERSE cardinality(replaced) .. 1 LOOP
        EXECUTE format('DROP %s %s', (pg_identify_object('pg_class'::regclass, replaced[i], 0)).type, replaced[i]);
    END LOOP;
EXCEPTION WHEN dependent_objects_still_exist THEN
    GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL;
    FOR i IN 1 .. cardinality(replaced) LOOP
        obstacles := replace(obstacles, replaced[i]::text, successors[i]::text);
    END LOOP;
    RAISE dependent_objects_still_exist USING MESSAGE = format('objects that depend on %s cannot be carried over', successors[1]),
        DETAIL = obstacles, HINT = 'Drop them first, and create them again afterwards.';
END $$;

CREATE OR REPLACE FUNCTION holdfast.adopt(target regclass, cascade boolean, options jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    replaced regclass[];
    successors regclass[];
    definitions text[];
    queries jsonb[];
    attachments jsonb[];
    c record;
BEGIN
    IF (SELECT relkind FROM pg_class WHERE oid = target) <> 'm' THEN
        RAISE wrong_object_type USING MESSAGE = format('%s is not a materialized view of PostgreSQL', target);
    END IF;
    replaced := ARRAY(SELECT relation FROM holdfast.downstream(target) JOIN pg_class ON oid = relation
        WHERE relation = target OR cascade AND relkind = 'm' ORDER BY depth, relname);
    queries := holdfast.prepare_swap(replaced, 'Pass cascade => true to adopt it too.');
    FOR i IN 1 .. cardinality(replaced) LOOP
        SELECT nspname, relname, relowner::regrole INTO c FROM pg_class t JOIN pg_namespace n ON n.oid = relnamespace WHERE t.oid = replaced[i];
        IF NOT (SELECT bool_and(has_table_privilege(c.relowner, replaced[i], p)) FROM unnest('{SELECT, INSERT, DELETE, TRIGGER}'::text[]) p) THEN
            RAISE insufficient_privilege USING MESSAGE = format('the owner of %s would not be allowed to write its table', replaced[i]),
                HINT = format('Run: GRANT ALL ON %s TO %s', replaced[i], c.relowner);
        END IF;
        PERFORM holdfast.spare_subscribers(replaced[i]), holdfast.spare_dumps(replaced[i]), holdfast.warn_of_effects(replaced[i]);
        definitions[i] := holdfast.definition_name(holdfast.free_id(c.nspname, c.relname, c.relowner));
        queries := queries || holdfast.query_step('CREATE VIEW ' || definitions[i], replaced[i], '');
        attachments := attachments || holdfast.attachments(replaced[i], 'TABLE');
    END LOOP;
    FOR i IN 1 .. cardinality(replaced) LOOP
        successors[i] := holdfast.swap(replaced[i], jsonb_build_object('statement', format('CREATE TABLE %s (%s) %s', replaced[i],
            (SELECT string_agg(format('%I %s', name, type), ', ' ORDER BY place) FROM holdfast.columns(replaced[i])), holdfast.storage_of(replaced[i]))));
        IF (SELECT relispopulated FROM pg_class WHERE oid = replaced[i]) THEN
            PERFORM holdfast.run_as(holdfast.owner_of(replaced[i]),
                format('INSERT INTO %s TABLE %s; SELECT holdfast.refuse_null_in_domain(%1$L::regclass)', successors[i], replaced[i]), options -> 'settings');
        ELSE
            RAISE NOTICE '% was not populated, and is empty until Holdfast has built it', successors[i];
        END IF;
    END LOOP;
    PERFORM holdfast.run_steps(queries);
    PERFORM holdfast.drop_replaced(replaced, successors);
    PERFORM holdfast.run_steps(attachments);
    FOR i IN 1 .. cardinality(replaced) LOOP
        EXECUTE format('ALTER VIEW %s OWNER TO %s', definitions[i], holdfast.owner_of(successors[i]));
        EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', successors[i]);
        PERFORM holdfast.make_private(definitions[i]::regclass);
        PERFORM holdfast.link(definitions[i]::regclass, successors[i], options || '{"adopted": true}');
        PERFORM holdfast.renew_guard(successors[i]);
        PERFORM holdfast.index_rows(successors[i]);
        PERFORM holdfast.refuse_damage(successors[i], (holdfast.declaration(successors[i])).problem);
        RAISE NOTICE 'Holdfast now maintains %, so REFRESH MATERIALIZED VIEW will fail for it', successors[i]
            USING HINT = 'Remove those statements, or replace them with holdfast.wait or holdfast.refresh_view.';
    END LOOP;
END $$;

-- A materialized view cannot be pointed at a successor, so one that reads a replaced relation is created again too.
CREATE OR REPLACE FUNCTION holdfast.restore(target regclass, cascade boolean, with_data boolean, schemas name[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
    declared holdfast.declarations := holdfast.lock_declaration(target);
    replaced regclass[];
    successors regclass[];
    creations jsonb[];
    settings jsonb[];
    populated boolean[];
    definitions regclass[];
    queries jsonb[];
    attachments jsonb[];
    readers regclass[];
    c record;
BEGIN
    FOR c IN SELECT relation, relkind, relispopulated FROM holdfast.downstream(target) JOIN pg_class ON oid = relation ORDER BY depth, relname LOOP
        IF c.relation = target OR cascade AND (c.relkind = 'r' OR c.relkind = 'm' AND c.relation = ANY (readers)) THEN
            replaced := replaced || c.relation;
            populated := populated || c.relispopulated;
            readers := readers || ARRAY(SELECT holdfast.readers(c.relation));
        END IF;
    END LOOP;
    queries := holdfast.prepare_swap(replaced, 'Pass cascade => true to create and refresh it again.');
    FOR i IN 1 .. cardinality(replaced) LOOP
        SELECT * INTO declared FROM holdfast.declarations WHERE relation = replaced[i];
        IF NOT declared.defined THEN
            PERFORM holdfast.refuse_damage(replaced[i], declared.problem);
        END IF;
        definitions[i] := declared.definition;
        settings[i] := coalesce(declared.options::jsonb -> 'settings', holdfast.settings(schemas));
        creations[i] := holdfast.query_step(
            format('CREATE MATERIALIZED VIEW %s (%s) %s', replaced[i], holdfast.column_list(replaced[i]), holdfast.storage_of(replaced[i])),
            coalesce(declared.definition, replaced[i]), 'WITH NO DATA');
        attachments := attachments || holdfast.attachments(replaced[i], 'MATERIALIZED VIEW');
    END LOOP;
    FOR i IN 1 .. cardinality(replaced) LOOP
        successors[i] := holdfast.swap(replaced[i], creations[i]);
    END LOOP;
    PERFORM holdfast.run_steps(queries);
    EXECUTE format('DROP VIEW %s', array_to_string(definitions, ', '));
    PERFORM holdfast.drop_replaced(replaced, successors);
    PERFORM holdfast.run_steps(attachments);
    FOR i IN 1 .. cardinality(replaced) LOOP
        CONTINUE WHEN NOT (with_data AND populated[i]);
        BEGIN
            PERFORM holdfast.run_as(holdfast.owner_of(successors[i]), format('REFRESH MATERIALIZED VIEW %s', successors[i]), settings[i]);
        EXCEPTION WHEN object_not_in_prerequisite_state THEN
            RAISE WARNING '% stays unpopulated: %', successors[i], SQLERRM;
        WHEN data_exception OR integrity_constraint_violation OR syntax_error_or_access_rule_violation THEN
            RAISE USING ERRCODE = SQLSTATE, MESSAGE = format('%s cannot be refreshed: %s', successors[i], SQLERRM),
                HINT = 'Pass with_data => false to restore it unpopulated.';
        END;
    END LOOP;
END $$;
