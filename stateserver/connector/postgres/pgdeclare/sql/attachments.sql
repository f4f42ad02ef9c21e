-- What users attach to a table or a materialized view, as statements that attach it to another relation of the same name.

CREATE OR REPLACE FUNCTION holdfast.columns(relation regclass) RETURNS TABLE (place bigint, name name, type text)
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT row_number() OVER (ORDER BY attnum), attname,
        concat(format_type(atttypid, atttypmod), ' COLLATE ' || nullif(attcollation, typcollation)::regcollation)
    FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = relation AND attnum > 0 AND NOT attisdropped
$$;

CREATE OR REPLACE FUNCTION holdfast.column_list(relation regclass) RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT string_agg(quote_ident(name), ', ' ORDER BY place) FROM holdfast.columns(relation)
$$;

CREATE OR REPLACE FUNCTION holdfast.option_list(options text[], prefix text) RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT string_agg(format('%s%I = %L', prefix, option_name, option_value), ', ') FROM pg_options_to_table(options)
$$;

-- A step is a statement, the settings that it needs, and the role that must run it, if the caller must not.
-- Parsing a constant of a user's array, row or range type may run the checks of a domain, which are the owner's code.
CREATE OR REPLACE FUNCTION holdfast.step(statement text, settings jsonb, owner regrole, tree text) RETURNS jsonb
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT jsonb_build_object('statement', statement, 'settings', coalesce(settings, '{}'), 'role', (
        SELECT owner FROM regexp_matches(tree, ':consttype ([0-9]{5,})', 'g') constant, pg_type t LEFT JOIN pg_type element ON element.oid = t.typelem
        WHERE t.oid = constant[1]::oid AND coalesce(element.typtype, t.typtype) NOT IN ('b', 'e') LIMIT 1))
$$;

CREATE OR REPLACE FUNCTION holdfast.run_steps(steps jsonb[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET default_tablespace = '' AS $$
DECLARE
    step jsonb;
BEGIN
    FOREACH step IN ARRAY coalesce(steps, '{}') LOOP
        PERFORM holdfast.run_as(coalesce(step ->> 'role', quote_ident(current_user))::regrole, step ->> 'statement', step -> 'settings');
    END LOOP;
END $$;

-- `kind` is TABLE or MATERIALIZED VIEW. Concatenation yields null, and so no step, for whatever is not set.
CREATE OR REPLACE FUNCTION holdfast.attachments(relation regclass, kind text) RETURNS jsonb[]
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET extra_float_digits = 3 SET DateStyle = ISO SET jit = off AS $$
DECLARE
    altering text := format('ALTER %s %s ', kind, relation);
    owner regrole := holdfast.owner_of(relation);
BEGIN
    RETURN ARRAY(SELECT holdfast.step(statement, NULL::jsonb, owner, tree) FROM (
        SELECT 1, NULL, ARRAY[
            altering || 'SET (' || holdfast.option_list(c.reloptions, '') || ')',
            altering || 'SET (' || holdfast.option_list((SELECT reloptions FROM pg_class WHERE oid = c.reltoastrelid), 'toast.') || ')',
            format('COMMENT ON %s %s IS ', kind, relation) || quote_literal(obj_description(c.oid, 'pg_class'))]
        FROM pg_class c WHERE c.oid = relation
        UNION ALL
        SELECT 2, NULL, ARRAY[
            setting || 'STATISTICS ' || nullif(attstattarget, -1),
            setting || 'STORAGE ' || ('{"p": "PLAIN", "e": "EXTERNAL", "m": "MAIN", "x": "EXTENDED"}'::json ->> nullif(attstorage, typstorage)::text),
            setting || 'COMPRESSION ' || ('{"p": "pglz", "l": "lz4"}'::json ->> (to_json(a) ->> 'attcompression')),
            setting || '(' || holdfast.option_list(attoptions, '') || ')',
            setting || CASE WHEN attnotnull THEN 'NOT NULL' END,
            format('COMMENT ON COLUMN %s.%I IS ', relation, attname) || quote_literal(col_description(attrelid, attnum))]
        FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid, format('%sALTER %I SET ', altering, attname) setting
        WHERE attrelid = relation AND attnum > 0
        UNION ALL
        SELECT 3, conbin::text, ARRAY[
            altering || format('ADD CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)),
            format('COMMENT ON CONSTRAINT %I ON %s IS ', conname, relation) || quote_literal(obj_description(oid, 'pg_constraint'))]
        FROM pg_constraint WHERE conrelid = relation AND contype NOT IN ('n', 't')
        UNION ALL
        SELECT 4, concat(indexprs, indpred), ARRAY[
            CASE WHEN NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = relation AND conindid = i.oid) THEN pg_get_indexdef(i.oid) END,
            (SELECT format('ALTER INDEX %s SET TABLESPACE %I', i.oid::regclass, spcname) FROM pg_tablespace WHERE oid = reltablespace),
            altering || CASE WHEN indisclustered THEN format('CLUSTER ON %I', relname) END,
            format('COMMENT ON INDEX %s IS ', i.oid::regclass) || quote_literal(obj_description(i.oid, 'pg_class'))]
            || ARRAY(SELECT format('ALTER INDEX %s ALTER %s SET STATISTICS %s', i.oid::regclass, attnum, attstattarget)
                FROM pg_attribute WHERE attrelid = i.oid AND attstattarget >= 0)
        FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = relation AND NOT starts_with(relname, 'holdfast_rows_')
        UNION ALL
        SELECT 5, to_json(s) ->> 'stxexprs', ARRAY[
            pg_get_statisticsobjdef(s.oid),
            'ALTER ' || object || ' SET STATISTICS ' || nullif(stxstattarget, -1),
            'COMMENT ON ' || object || ' IS ' || quote_literal(obj_description(s.oid, 'pg_statistic_ext')),
            'ALTER ' || object || ' OWNER TO ' || stxowner::regrole]
        FROM pg_statistic_ext s, format('STATISTICS %s.%I', stxnamespace::regnamespace, stxname) object WHERE stxrelid = relation
    ) objects (phase, tree, statements), unnest(statements) WITH ORDINALITY listed (statement, place)
    WHERE statement IS NOT NULL ORDER BY phase, place);
END $$;

-- The steps keep the order of the grants, and their grantors.
CREATE OR REPLACE FUNCTION holdfast.grants(relation regclass) RETURNS jsonb[]
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT array_agg(jsonb_build_object(
        'statement', format('GRANT %s %s ON %s TO %s %s',
            privilege_type, columns, relation, holdfast.grantee(grantee), CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END),
        'settings', CASE grantor WHEN relowner THEN '{}' ELSE jsonb_build_object('role', pg_get_userbyid(grantor)) END) ORDER BY number, ordinality)
    FROM pg_class c, LATERAL (
        SELECT 0, '', coalesce(relacl, acldefault('r', relowner))
        UNION ALL
        SELECT attnum, format('(%I)', attname), attacl FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
    ) lists (number, columns, acl), aclexplode(nullif(acl, '{}')) WITH ORDINALITY
    WHERE c.oid = relation
$$;

-- Empties a table, and gives it the columns of a definition. A column that moves is dropped and added, and gets back what was attached to it.
CREATE OR REPLACE FUNCTION holdfast.reshape(relation regclass, definition regclass) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$
DECLARE
    attached jsonb[] := holdfast.attachments(relation, 'TABLE') || holdfast.grants(relation);
    remaining jsonb[];
    step jsonb;
    c record;
    last_kept bigint := 0;
    changes text[];
    obstacles text;
BEGIN
    EXECUTE format('DROP TRIGGER IF EXISTS holdfast_guard ON %s', relation);
    IF holdfast.row_index(relation) IS NOT NULL THEN
        EXECUTE format('DROP INDEX %s', holdfast.row_index(relation));
    END IF;
    FOR c IN
        SELECT name, wanted.type, present.type AS present_type, present.place
        FROM holdfast.columns(definition) wanted FULL JOIN holdfast.columns(relation) present USING (name) ORDER BY wanted.place
    LOOP
        IF c.type IS NOT NULL AND c.place > last_kept THEN
            last_kept := c.place;
            changes := changes || CASE WHEN c.type <> c.present_type THEN format('ALTER %I TYPE %s USING NULL', c.name, c.type) END;
        ELSE
            last_kept := NULL; -- a column can only be added last, so all later ones move too
            changes := changes || ARRAY[format('DROP IF EXISTS %I', c.name), format('ADD %I ', c.name) || c.type];
        END IF;
    END LOOP;
    PERFORM holdfast.run_as(holdfast.owner_of(relation),
        format('TRUNCATE ONLY %s; ALTER TABLE %1$s %s', relation, array_to_string(changes, ', ')), '{}'::jsonb);
    remaining := holdfast.attachments(relation, 'TABLE') || holdfast.grants(relation);
    FOREACH step IN ARRAY attached LOOP
        CONTINUE WHEN step = ANY (remaining);
        BEGIN
            PERFORM holdfast.run_steps(ARRAY[step]);
        EXCEPTION WHEN undefined_column OR undefined_table OR undefined_object THEN
            RAISE WARNING 'this does not apply to the new columns, and is gone: %', step ->> 'statement';
        WHEN duplicate_table OR duplicate_object THEN
            NULL; -- PostgreSQL has adapted the object to a new type
        END;
    END LOOP;
EXCEPTION WHEN dependent_objects_still_exist THEN
    GET STACKED DIAGNOSTICS obstacles = PG_EXCEPTION_DETAIL;
    RAISE dependent_objects_still_exist USING MESSAGE = format('cannot drop or move a column of %s, because other objects depend on it', relation),
        DETAIL = obstacles, HINT = 'Add new columns last, or drop those objects first.';
END $$;
