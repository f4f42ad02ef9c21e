-- What changes for its users when the relation $1 becomes the table of a declared view. This query needs neither the schema nor any privilege.
SELECT format('a subscriber of the publication %I cannot compare the column %I of %s, whose type is %s, and stops at the first deleted row; '
        'cast that column to jsonb or text', pubname, attname, $1, atttypid::regtype)
FROM pg_publication p, pg_attribute JOIN pg_type t ON t.oid = atttypid
WHERE {published} AND attrelid = $1 AND ARRAY[t.oid, typelem, typbasetype] && '{json, xml, point, line, lseg, box, path, polygon, circle}'::regtype[]::oid[]
UNION ALL
SELECT format('the routine %s refreshes %s, which will fail; remove that statement, or call holdfast.refresh_view', f.oid::regprocedure, $1)
FROM pg_class v, pg_proc f
WHERE v.oid = $1 AND relkind = 'm' AND f.oid >= 16384 AND EXISTS (
    SELECT FROM regexp_matches(prosrc, 'refresh[[:space:]]+materialized[[:space:]]+view[[:space:]]+(?:concurrently[[:space:]]+)?'
        '(?:(?:"[^"]+"|[[:alnum:]_]+)[.])?(?:"([^"]+)"|([[:alnum:]_]+))', 'gi') named
    WHERE coalesce(named[1], lower(named[2])) = relname)
UNION ALL
SELECT format('the column %I of %s has the domain %s, so the view fails if an outer join makes it null; cast it to the base type', attname, $1, atttypid::regtype)
FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
WHERE attrelid = $1 AND typnotnull AND EXISTS (SELECT FROM pg_rewrite WHERE ev_class = $1 AND ev_action::text ~ ':jointype [123] ')
UNION ALL
-- Only the clauses of the outermost query are printed with two spaces.
SELECT format('the query of %s ends in ORDER BY, but a table keeps no order; add ORDER BY to the queries that rely on it', $1)
WHERE strpos(pg_get_viewdef($1::oid), E'\n  ORDER BY ') > 0
