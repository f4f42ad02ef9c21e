-- What installing the schema does to the rest of the database. This query needs neither the schema nor any privilege.
SELECT format('the publication %I would get the tables of the schema holdfast, and a subscriber that lacks one stops', pubname) AS finding, true AS is_obstacle,
    'Publish your tables by their names, or run the output of "holdfast sql schema" on the subscribers, and then here after "SET holdfast.subscribers = ready". '
        '"holdfast sql serve" takes --set holdfast.subscribers=ready' AS hint
FROM pg_publication p
WHERE {gets schema} AND {subscribed} AND NOT EXISTS (SELECT FROM pg_class WHERE relname = 'version' AND relnamespace = to_regnamespace('holdfast'))
UNION ALL
SELECT format('the role holdfast has tables of jobs in the schema %s, and would no longer find them, because its search path begins with "$user"',
        relnamespace::regnamespace), true,
    format('Run: ALTER ROLE holdfast IN DATABASE %I SET search_path = %s; then restart those jobs.', current_database(), relnamespace::regnamespace)
FROM pg_class t
WHERE relname = 'holdfast_markers' AND relowner = to_regrole('holdfast') AND to_regnamespace('holdfast') IS NULL AND coalesce((
    SELECT strpos(setting, '$user') > 0 FROM pg_db_role_setting, unnest(setconfig) setting
    WHERE setrole IN (0, relowner) AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
        AND starts_with(setting, 'search_path=') ORDER BY setrole DESC, setdatabase DESC LIMIT 1), true)
UNION ALL
SELECT format('%s may create functions in the schema holdfast, which other roles could call by mistake; unless you trust it, run: '
        'REVOKE CREATE ON SCHEMA holdfast FROM %1$s; CREATE SCHEMA IF NOT EXISTS holdfast_definitions; GRANT ALL ON SCHEMA holdfast_definitions TO %1$s',
        CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END), false, NULL
FROM pg_namespace, aclexplode(nspacl), pg_database
WHERE nspname = 'holdfast' AND privilege_type = 'CREATE' AND datname = current_database() AND (grantee = 0 OR NOT (
    pg_has_role(grantee, nspowner, 'MEMBER') OR pg_has_role(grantee, datdba, 'MEMBER') OR has_table_privilege(grantee, (
        SELECT oid FROM pg_class WHERE relname = 'holdfast_reports' AND relnamespace = to_regnamespace('holdfast')), 'INSERT')))
