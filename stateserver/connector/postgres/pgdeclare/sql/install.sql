-- Installs Holdfast's functions in the schema holdfast, or migrates them. This is one statement, and running it again does no harm.
DO $install$
DECLARE
    former_path pg_catalog.text := pg_catalog.current_setting('search_path');
    former_level pg_catalog.text := pg_catalog.current_setting('client_min_messages');
    item pg_catalog.text;
    neighbour pg_catalog.record;
    former_tables pg_catalog.oid[];
    former_functions pg_catalog.oid[];
BEGIN
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
PERFORM pg_advisory_xact_lock(1752132708, 0);

<<migration>>
BEGIN
IF NOT EXISTS (SELECT FROM pg_class WHERE relname = 'version' AND relnamespace = to_regnamespace('holdfast')) THEN
    FOR neighbour IN
{neighbours}
    LOOP
        IF neighbour.is_obstacle THEN
            RAISE object_in_use USING MESSAGE = neighbour.finding, HINT = neighbour.hint;
        END IF;
        RAISE WARNING '%', neighbour.finding;
    END LOOP;
END IF;

IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'holdfast') THEN
    CREATE SCHEMA holdfast;
    EXECUTE format('GRANT CREATE ON SCHEMA holdfast TO %s', (SELECT datdba::regrole FROM pg_database WHERE datname = current_database()));
END IF;

-- Replacing an object keeps its owner, who could then change what other roles run.
SELECT pg_describe_object(class, object, 0) INTO item
FROM (SELECT tableoid, oid, pronamespace, proowner FROM pg_proc
      UNION ALL
      SELECT tableoid, oid, relnamespace, relowner FROM pg_class WHERE relname !~ '_[0-9a-f]{8}$') objects (class, object, namespace, owner)
JOIN pg_namespace n ON n.oid = namespace
WHERE nspname = 'holdfast' AND NOT pg_has_role(owner, nspowner, 'MEMBER') AND NOT pg_has_role(owner, current_user, 'MEMBER');
IF FOUND THEN
    RAISE duplicate_object USING MESSAGE = format('%s does not belong to the owner of its schema', item),
        HINT = 'Drop it, or change its owner if you trust it.';
END IF;

IF to_regclass('holdfast.version') IS NOT NULL THEN
    EXIT migration WHEN (SELECT version FROM holdfast.version) > {version};
END IF;

-- The schema may have objects of others. Their grants stay as they are, and so do those that an administrator has added to ours.
former_tables := ARRAY(SELECT oid FROM pg_class WHERE relnamespace = 'holdfast'::regnamespace);
former_functions := ARRAY(SELECT oid FROM pg_proc WHERE pronamespace = 'holdfast'::regnamespace);

{topics}
-- Default privileges must not open the bookkeeping to others, apart from the roles that can make dumps.
PERFORM holdfast.make_private(oid::regclass) FROM pg_class
WHERE relnamespace = 'holdfast'::regnamespace AND relkind = 'r' AND oid <> ALL (former_tables);
{dumps};
CREATE OR REPLACE VIEW holdfast.version AS SELECT {version} AS version;

FOREACH item IN ARRAY '{version, guards, links, declarations, listing, attendance, standings, views}'::text[] LOOP
    PERFORM holdfast.make_private(('holdfast.' || item)::regclass);
    EXECUTE format('GRANT SELECT ON holdfast.%I TO PUBLIC', item);
END LOOP;
GRANT USAGE ON SCHEMA holdfast TO PUBLIC;
FOR item IN SELECT oid::regprocedure FROM pg_proc WHERE pronamespace = 'holdfast'::regnamespace AND oid <> ALL (former_functions) LOOP
    EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO PUBLIC', item);
END LOOP;
END migration;

PERFORM set_config('search_path', former_path, true), set_config('client_min_messages', former_level, true);
END
$install$;
