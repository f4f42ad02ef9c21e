-- What the leader of the serving job reads and reports.

-- Says why only the database can decide what a view shows to a role, or returns null. The planner checks the ordinary privileges itself.
CREATE OR REPLACE FUNCTION holdfast.access_doubt(view oid, reader oid) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN (
{doubt}
    );
END $$;

CREATE OR REPLACE FUNCTION holdfast.list() RETURNS json
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off SET enable_seqscan = off AS $$
BEGIN
    RETURN (SELECT json_agg(json_build_object(
        'id', id, 'relation', relation::oid, 'schema', schema, 'name', name, 'owner', owner_name, 'token', token, 'options', options,
        'version', concat(version, '+' || hashtext(doubts)), 'reads', reads,
        'reachable', ARRAY(SELECT object FROM holdfast.reachable(definition::oid, owner::oid, options) WHERE defined AND class = 'pg_class'::regclass),
        'problem', CASE
            WHEN problem IS NOT NULL OR owner_name = current_user THEN problem
            WHEN NOT pg_has_role(owner, 'USAGE') THEN
                format('the user of "holdfast sql serve" must have the privileges of the owner; run: GRANT %s TO %I', owner, current_user)
            WHEN NOT current_setting('is_superuser')::boolean AND NOT has_database_privilege(owner, current_database(), 'TEMPORARY') THEN
                format('its code runs through a temporary function of its owner; run: GRANT TEMPORARY ON DATABASE %I TO %s', current_database(), owner)
            ELSE holdfast.login_problem(definition::oid, owner::oid, options)
            END) ORDER BY id COLLATE "C")
    FROM holdfast.declarations, pg_get_userbyid(owner) owner_name, LATERAL (
        WITH RECURSIVE walk (reached, is_view) AS (
            SELECT definition::oid, true WHERE defined
            UNION
            SELECT refobjid, (SELECT relkind = 'v' FROM pg_class WHERE oid = refobjid) FROM walk, LATERAL (
                SELECT DISTINCT refobjid FROM pg_depend
                WHERE classid = 'pg_rewrite'::regclass AND objid = (SELECT oid FROM pg_rewrite WHERE ev_class = reached AND rulename = '_RETURN')
                    AND refclassid = 'pg_class'::regclass) named
            WHERE is_view
        )
        SELECT array_agg(reached) FILTER (WHERE NOT is_view) AS reads,
            string_agg(holdfast.access_doubt(reached, owner::oid), ' ' ORDER BY reached) FILTER (WHERE is_view AND owner_name <> current_user) AS doubts
        FROM walk) inputs);
END $$;

-- The function keeps its plan, and the view calls it whatever overloads there are.
CREATE OR REPLACE VIEW holdfast.listing AS SELECT holdfast.list() AS views;

-- Runs DDL unless that would take a wait or disturb a restore. Reports whether a later attempt would be useless.
CREATE OR REPLACE FUNCTION holdfast.tidy(statement text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '20ms' AS $$
BEGIN
    IF EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND application_name = 'pg_restore') THEN
        RETURN false;
    END IF;
    EXECUTE statement;
    RETURN true;
EXCEPTION WHEN OTHERS THEN
    RETURN SQLSTATE <> '55P03';
END $$;

CREATE OR REPLACE FUNCTION holdfast.report(reports json) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE
    gone holdfast.holdfast_reports;
BEGIN
    SET LOCAL synchronous_commit = off;
    INSERT INTO holdfast.holdfast_reports AS r
    SELECT changed.*, relation, definition FROM (
        SELECT id, version, token, build, mode, reason, state, error, follows, behind FROM json_populate_recordset(NULL::holdfast.holdfast_reports, reports)
        EXCEPT
        SELECT id, version, token, build, mode, reason, state, error, follows, behind FROM holdfast.holdfast_reports
    ) changed LEFT JOIN (SELECT * FROM holdfast.links OFFSET 0) links USING (id)
    ON CONFLICT (id) DO UPDATE SET version = excluded.version, token = excluded.token, build = excluded.build, mode = excluded.mode,
        reason = excluded.reason, state = excluded.state, error = excluded.error, follows = excluded.follows, behind = excluded.behind,
        relation = coalesce(excluded.relation, r.relation), definition = excluded.definition;

    -- DROP TABLE ... CASCADE leaves the definition. A definition whose table was never seen may be part of a dump that is being loaded.
    FOR gone IN SELECT * FROM holdfast.holdfast_reports WHERE id NOT IN (SELECT id FROM json_to_recordset(reports) given (id text)) LOOP
        IF gone.relation IS NOT NULL AND NOT EXISTS (SELECT FROM pg_class WHERE oid = gone.relation)
            AND EXISTS (SELECT FROM holdfast.links WHERE id = gone.id AND definition = gone.definition AND relation IS NULL) THEN
            CONTINUE WHEN NOT holdfast.tidy('DROP VIEW ' || holdfast.definition_name(gone.id));
        END IF;
        DELETE FROM holdfast.holdfast_reports WHERE id = gone.id;
    END LOOP;

    -- After ENABLE TRIGGER ALL, a guard would let the sessions of a replica pass.
    PERFORM holdfast.tidy(format('ALTER TABLE %s ENABLE ALWAYS TRIGGER holdfast_guard', relation::regclass)) FROM holdfast.guards WHERE NOT always;
END $$;
