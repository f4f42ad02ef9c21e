-- Creating, refreshing and dropping views.

-- Refuses a caller who may not declare, or an unknown mode. Returns the options of a link.
CREATE OR REPLACE FUNCTION holdfast.options(mode text, schemas name[]) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF NOT has_schema_privilege(holdfast.home(quote_ident(current_user)::regrole), 'CREATE') THEN
        RAISE insufficient_privilege USING MESSAGE = 'permission denied for schema holdfast',
            HINT = format('To let this role declare views, run: CREATE SCHEMA IF NOT EXISTS holdfast_definitions; GRANT ALL ON SCHEMA holdfast_definitions TO %I. '
                'The user of "holdfast sql serve" must also be a member of the role.', current_user);
    END IF;
    IF mode IS NULL OR mode NOT IN ('auto', 'incremental', 'recomputed') THEN
        RAISE invalid_parameter_value USING MESSAGE = format('mode must be auto, incremental or recomputed, got %L', mode);
    END IF;
    RETURN jsonb_build_object('mode', mode, 'settings', holdfast.settings(schemas));
END $$;

-- Lets the roles that dump the database read the new tables of views.
CREATE OR REPLACE FUNCTION holdfast.keep_dumps(regclass[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
{dumps of views} $$;

-- pg_dump needs no privilege for a materialized view, but it does for a table.
CREATE OR REPLACE FUNCTION holdfast.spare_dumps(regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
    dumper text;
BEGIN
    FOR dumper IN
{broken dump}
    LOOP
        RAISE object_in_use USING MESSAGE = format('the role %s could no longer dump the database, because it may not read %s', dumper, $1),
            HINT = 'Let that role read all materialized views and foreign tables. Or run "SET holdfast.dumps = ready" first, and grant what it needs afterwards.';
    END LOOP;
END $$;

CREATE OR REPLACE FUNCTION holdfast.spare_subscribers(regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
    obstacle text;
BEGIN
    FOR obstacle IN
{subscribers}
    LOOP
        RAISE object_in_use USING MESSAGE = obstacle,
            HINT = 'Make this change on the subscribers first, and then here after "SET holdfast.subscribers = ready". Or keep the table out of the publication.';
    END LOOP;
END $$;

CREATE OR REPLACE FUNCTION holdfast.warn_of_effects(regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
    effect text;
BEGIN
    FOR effect IN
{effects}
    LOOP
        RAISE WARNING '%', effect;
    END LOOP;
END $$;

-- Returns an unused id for a view of an owner. On the way it drops a definition that DROP TABLE ... CASCADE has left of a view with the same name.
DROP FUNCTION IF EXISTS holdfast.free_id(name, name);
CREATE OR REPLACE FUNCTION holdfast.free_id(schema name, name name, view_owner regrole) RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    attempt integer := 0;
    candidate text;
BEGIN
    LOOP
        candidate := holdfast.id_for(schema, name, attempt) || CASE holdfast.home(view_owner) WHEN 'holdfast' THEN '' ELSE '0' END;
        EXIT WHEN to_regclass(holdfast.definition_name(candidate)) IS NULL;
        IF EXISTS (SELECT FROM holdfast.links WHERE id = candidate AND relation IS NULL AND pg_has_role(owner, 'USAGE')) THEN
            EXECUTE 'DROP VIEW ' || holdfast.definition_name(candidate);
            EXIT;
        END IF;
        attempt := attempt + 1;
    END LOOP;
    RETURN candidate;
END $$;

-- Creates a definition from a caller's text.
CREATE OR REPLACE FUNCTION holdfast.define(id text, query text, settings jsonb) RETURNS regclass
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    name text := holdfast.definition_name(id);
    creation text := format(E'CREATE VIEW %s AS\n%s', name, query);
    explanation text := 'EXPLAIN ' || query;
    former jsonb := holdfast.apply(settings);
    probe refcursor;
BEGIN
    -- EXECUTE would run a second statement in the text. A cursor refuses it, and runs nothing before a fetch.
    OPEN probe FOR EXECUTE explanation;
    CLOSE probe;
    EXECUTE creation;
    PERFORM holdfast.apply(former);
    IF holdfast.column_list(name::regclass) IS NULL THEN
        RAISE invalid_table_definition USING MESSAGE = 'the query must have at least one column';
    END IF;
    PERFORM holdfast.make_private(name::regclass);
    RETURN name;
EXCEPTION WHEN invalid_cursor_definition THEN
    RAISE syntax_error USING MESSAGE = 'the query must be a single statement';
END $$;

-- An outer join can give null for a column whose domain forbids that. Neither the job nor the restore of a dump could write such a row.
CREATE OR REPLACE FUNCTION holdfast.refuse_null_in_domain(relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    c record;
BEGIN
    FOR c IN SELECT attname, atttypid::regtype FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = relation AND typtype = 'd' LOOP
        EXECUTE format('SELECT NULL::%s FROM ONLY %s WHERE num_nulls(%I) = 1 LIMIT 1', c.atttypid, relation, c.attname);
    END LOOP;
EXCEPTION WHEN not_null_violation OR check_violation THEN
    RAISE not_null_violation USING MESSAGE = format('the column %I of %s has a null, which its domain %s does not allow in a table', c.attname, relation, c.atttypid),
        HINT = 'Cast that column to the base type of its domain.';
END $$;

CREATE OR REPLACE FUNCTION holdfast.refresh(relation regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    declared holdfast.declarations := holdfast.lock_declaration(relation);
BEGIN
    PERFORM holdfast.renew_guard(relation);
    PERFORM holdfast.refuse_damage(relation, (holdfast.declaration(relation)).problem);
    PERFORM holdfast.run_as(declared.owner, format('SELECT holdfast.write_whole(%L::regclass, %L::text, %L::jsonb, NULL::text[], NULL::bigint[]); '
        'SELECT holdfast.refuse_null_in_domain(%1$L::regclass)',
        relation, format('SELECT ROW(d.*)::%s AS r FROM %s d', relation, declared.definition), declared.options::jsonb -> 'settings'), '{}'::jsonb);
    PERFORM holdfast.index_rows(relation);
END $$;

-- Gives a view another query. The same query keeps the version, and the same columns keep the rows and the token.
CREATE OR REPLACE FUNCTION holdfast.redefine(target regclass, query text, options jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    declared holdfast.declarations := holdfast.lock_declaration(target);
    id text := holdfast.free_id(declared.schema, declared.name, declared.owner);
    definition regclass := holdfast.define(id, query, options -> 'settings');
BEGIN
    IF definition IN (SELECT relation FROM holdfast.downstream(target)) THEN
        RAISE invalid_recursion USING MESSAGE = format('the query of %s must not read that view, directly or through other views', target);
    END IF;
    IF declared.options ~ '"adopted": true' THEN
        options := options || '{"adopted": true}';
    END IF;
    options := options || holdfast.kept_pace(declared.options);
    IF ARRAY(SELECT c::text FROM holdfast.columns(target) c) <> ARRAY(SELECT c::text FROM holdfast.columns(definition) c) THEN
        IF EXISTS (SELECT name, type FROM holdfast.columns(definition) EXCEPT SELECT name, type FROM holdfast.columns(target)) THEN
            PERFORM holdfast.spare_subscribers(target);
        END IF;
        EXECUTE format('LOCK ONLY %s', target);
        PERFORM holdfast.refuse_damage(target, holdfast.trigger_problem(target::oid, declared.options));
        PERFORM holdfast.reshape(target, definition);
    END IF;
    IF declared.problem IS NULL AND declared.options = options::text AND pg_get_viewdef(declared.definition) = pg_get_viewdef(definition) THEN
        EXECUTE format('DROP VIEW %s', definition);
        RETURN;
    END IF;
    IF pg_has_role(holdfast.owner_of(declared.definition), 'USAGE') THEN
        EXECUTE format('DROP VIEW %s', declared.definition);
        IF (id ~ '_[0-9a-f]{9}$') = (declared.id ~ '_[0-9a-f]{9}$') THEN -- the id stays within one schema
            EXECUTE format('ALTER VIEW %s RENAME TO %I', definition, declared.id);
        END IF;
    END IF;
    EXECUTE format('ALTER VIEW %s OWNER TO %s', definition, declared.owner);
    PERFORM holdfast.link(definition, target, options);
END $$;

CREATE OR REPLACE FUNCTION holdfast.declare_view(given text, query text, with_data boolean, replace boolean, mode text, schemas name[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    options jsonb := holdfast.options(mode, schemas);
    wanted record := holdfast.split_name(given);
    schema name := coalesce(wanted.schema, schemas[1]);
    target regclass;
    definition regclass;
BEGIN
    IF num_nulls(query, with_data, replace) > 0 THEN
        RAISE null_value_not_allowed USING MESSAGE = 'query, with_data and replace must not be null';
    ELSIF schema IS NULL THEN
        RAISE invalid_schema_name USING MESSAGE = 'no schema has been selected to create in';
    ELSIF schema ~ '^pg_' OR schema IN ('holdfast', 'holdfast_definitions') THEN
        RAISE invalid_schema_name USING MESSAGE = format('a view cannot be created in the schema %I', schema),
            HINT = format('Name another schema, as in public.%I.', wanted.name);
    END IF;
    target := holdfast.find(given, ARRAY[schema], true);
    IF target IS NULL THEN
        definition := holdfast.define(holdfast.free_id(schema, wanted.name, quote_ident(current_user)::regrole), query, options -> 'settings');
        EXECUTE format('CREATE TABLE %I.%I (LIKE %s)', schema, wanted.name, definition);
        target := holdfast.find(given, ARRAY[schema], false);
        EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', target);
        PERFORM holdfast.link(definition, target, options);
        PERFORM holdfast.spare_subscribers(target), holdfast.warn_of_effects(target), holdfast.keep_dumps(ARRAY[target]), holdfast.spare_dumps(target);
    ELSIF replace THEN
        PERFORM holdfast.redefine(target, query, options);
    ELSE
        RAISE duplicate_table USING MESSAGE = format('relation %s already exists', target),
            HINT = 'replace => true changes the query of a declared view, and holdfast.adopt_view takes over a materialized view.';
    END IF;
    IF with_data THEN
        PERFORM holdfast.refresh(target);
    ELSIF NOT EXISTS (SELECT FROM holdfast.guards WHERE relation = target) THEN
        PERFORM holdfast.renew_guard(target);
        PERFORM holdfast.index_rows(target);
    END IF;
END $$;

CREATE OR REPLACE FUNCTION holdfast.remove(given text, if_exists boolean, cascade boolean, schemas name[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    target regclass := holdfast.find(given, schemas, if_exists);
    doomed regclass;
    declared holdfast.declarations;
    obstacles text;
BEGIN
    IF target IS NULL THEN
        PERFORM holdfast.free_id(place, name, quote_ident(current_user)::regrole)
        FROM holdfast.split_name(given), coalesce(schema, schemas[1]) place WHERE place IS NOT NULL;
        RAISE NOTICE 'view % does not exist, skipping', given;
        RETURN;
    END IF;
    FOR doomed IN
        SELECT relation FROM holdfast.downstream(target)
        WHERE relation = target OR cascade AND relation IN (SELECT relation FROM holdfast.declarations) ORDER BY depth DESC
    LOOP
        declared := holdfast.lock_declaration(doomed);
        IF pg_has_role(holdfast.owner_of(declared.definition), 'USAGE') THEN
            EXECUTE format('DROP VIEW %s %s', declared.definition, CASE WHEN cascade THEN 'CASCADE' END);
        END IF;
        EXECUTE format('DROP TABLE %s %s', doomed, CASE WHEN cascade THEN 'CASCADE' END);
    END LOOP;
EXCEPTION WHEN dependent_objects_still_exist THEN
    GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL;
    RAISE dependent_objects_still_exist USING MESSAGE = format('cannot drop view %s because other objects depend on it', target),
        DETAIL = obstacles, HINT = 'Pass cascade => true to drop them too.';
END $$;
