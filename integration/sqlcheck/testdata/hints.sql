SELECT sum(id) OVER (ORDER BY s RANGE 1 PRECEDING) AS x FROM a -- ~ ROWS or GROUPS
SELECT sum(id) OVER (ORDER BY s GROUPS 1 PRECEDING) AS x FROM a;
SELECT count(*) OVER (ORDER BY k * interval '1 h' RANGE '1 day -23 h' PRECEDING) AS x FROM a -- one unit
SELECT count(*) OVER (ORDER BY k * interval '1 h' RANGE '1 h' PRECEDING) AS x FROM a;
SELECT count(*) OVER (ORDER BY make_time(id, 0, 0) RANGE '1 day' PRECEDING) AS x FROM a -- ~ in hours
SELECT count(*) OVER (ORDER BY make_time(id, 0, 0) RANGE '24 h' PRECEDING) AS x FROM a;
SELECT count(DISTINCT k) OVER () AS x FROM a -- ~ in a subquery
SELECT (SELECT count(DISTINCT k) FROM a) AS x FROM a;
SELECT rank(4) WITHIN GROUP (ORDER BY id) AS x FROM a -- count the earlier rows
SELECT 1 + count(*) FILTER (WHERE id < 4) AS x FROM a;
SELECT random() AS x FROM a -- ~ with md5
SELECT md5(id::text) AS x FROM a;
SELECT width_bucket(id::numeric, 0, 10, 5) AS x FROM a -- floor(
SELECT (floor((id - 0) * 5 / (10 - 0)) + 1)::int AS x FROM a;
SELECT round(covar_pop(id, id % 2)::numeric, 6) AS x FROM a -- avg(x * y)
SELECT round(avg(id * (id % 2)) - avg(id) * avg(id % 2), 6) AS x FROM a;
SELECT jsonb_agg_strict(k) AS x FROM a -- ~ FILTER
SELECT jsonb_agg(k ORDER BY id) FILTER (WHERE k IS NOT NULL) AS x FROM a;
SELECT any_value(k) AS x FROM a -- ~ min or max
SELECT min(k) AS x FROM a;
SELECT jsonb_set('{"a": 1}', '{b}', to_jsonb(id)) AS x FROM a -- jsonb_build_object
SELECT '{"a": 1}'::jsonb || jsonb_build_object('b', id) AS x FROM a;
SELECT jsonb_path_query_first(j::jsonb, '$.a') AS x FROM a -- use ->
SELECT j::jsonb -> 'a' AS x FROM a;
SELECT (make_date(2024, id, 1), date '2025-01-01') OVERLAPS (date '2024-01-01', date '2024-03-01') AS x FROM a -- start1 < end2
SELECT make_date(2024, id, 1) < '2024-03-01' AND date '2024-01-01' < '2025-01-01' AS x FROM a;
SELECT to_number(id || ',000', '9,999') AS x FROM a -- cast to numeric
SELECT replace(id || ',000', ',', '')::numeric AS x FROM a;
SELECT s SIMILAR TO '[0-9]+' AS x FROM a -- regular expression
SELECT s ~ '^[0-9]+$' AS x FROM a;
SELECT substring(s || ',a,' FROM '^(.*?),') AS x FROM a -- [^,]*
SELECT substring(s || ',a,' FROM '^([^,]*),') AS x FROM a;
SELECT regexp_replace(s, '[0-9]*', '', 'g') AS x FROM a -- + instead of *
SELECT regexp_replace(s, '[0-9]+', '', 'g') AS x FROM a;
SELECT s ~ CASE WHEN k = 1 THEN '2' ELSE 'x' END AS x FROM a -- with CASE
SELECT CASE WHEN k = 1 THEN s ~ '2' ELSE s ~ 'x' END AS x FROM a;
SELECT concat(VARIADIC ARRAY[s, 'x']) AS x FROM a -- list the arguments
SELECT concat(s, 'x') AS x FROM a;
SELECT make_date(day => id, month => 1, year => 2024) AS x FROM a -- in their order
SELECT make_date(2024, 1, id) AS x FROM a;
SELECT format('%1$s%1$s', s) AS x FROM a -- an argument for each
SELECT format('%s%s', s, s) AS x FROM a;
SELECT date_bin('1 month', make_date(2024, id, 9), '2024-01-01') AS x FROM a -- ~ date_trunc
SELECT date_trunc('month', make_date(2024, id, 9)) AS x FROM a;
SELECT rank() OVER (ORDER BY j::jsonb -> 'a') AS x FROM a -- extract a field
SELECT rank() OVER (ORDER BY (j::jsonb ->> 'a')::numeric) AS x FROM a;
SELECT count(DISTINCT j) AS x FROM a -- ~ to jsonb
SELECT count(DISTINCT j::jsonb) AS x FROM a;
SELECT (id, k) = (SELECT 2, 1) AS x FROM a -- IN (SELECT
SELECT (id, k) IN (SELECT 2, 1) AS x FROM a;
SELECT id FROM a TABLESAMPLE SYSTEM (50) -- ~ filter by the key
SELECT id FROM a WHERE id % 2 = 0;
SELECT id FROM a FOR SHARE -- remove it
SELECT id FROM a;
SELECT id FROM a ORDER BY id USING > LIMIT 2 -- ASC or DESC
SELECT id FROM a ORDER BY id DESC LIMIT 2;
SELECT id FROM (SELECT id FROM a ORDER BY -id) x LIMIT 2 -- repeat the ORDER BY
SELECT id FROM (SELECT id FROM a ORDER BY -id) x ORDER BY -id LIMIT 2;
SELECT id FROM a UNION SELECT id FROM b ORDER BY -id LIMIT 2 -- ~ into FROM
SELECT * FROM (SELECT id FROM a UNION SELECT id FROM b) x ORDER BY -id LIMIT 2;
SELECT 'x'::text AS c, count(*) FROM a GROUP BY ROLLUP (1) -- derived table
SELECT c, count(*) FROM (SELECT 'x'::text AS c FROM a) x GROUP BY ROLLUP (c);
SELECT count(*) FROM (SELECT FROM a) x -- select a constant
SELECT count(*) FROM (SELECT 1 FROM a) x;
SELECT x FROM a, coalesce(k, 0) x -- LATERAL (SELECT
SELECT x FROM a, LATERAL (SELECT coalesce(k, 0) AS x) l;
SELECT jsonb_each(jsonb_build_object(s, k)) FROM a -- ~ to FROM
SELECT e.* FROM a, jsonb_each(jsonb_build_object(s, k)) e;
SELECT DISTINCT ON (id) generate_series(1, k) AS i FROM a ORDER BY id, i -- to FROM
SELECT DISTINCT ON (id) i FROM a, generate_series(1, k) i ORDER BY id, i;
SELECT i, lag(i) OVER () FROM generate_series((SELECT max(id) FROM a), 1, -1) i -- WITH ORDINALITY
SELECT i, lag(i) OVER (ORDER BY n) FROM generate_series((SELECT max(id) FROM a), 1, -1) WITH ORDINALITY g (i, n);
SELECT to_jsonb(r) FROM a LEFT JOIN (SELECT k FROM b) r USING (k) -- select the row in a subquery
SELECT to_jsonb(r) FROM a LEFT JOIN (SELECT k, r FROM (SELECT k FROM b) r) x USING (k);
WITH RECURSIVE up AS (SELECT k, 1 AS level FROM a UNION ALL SELECT a.k, 2 FROM up JOIN a ON id = up.k WHERE level < 2) SELECT k FROM up -- one join for each level
SELECT k FROM a UNION ALL SELECT up.k FROM a JOIN a up ON up.id = a.k;
SELECT sum(id) OVER (ORDER BY id ROWS -1 PRECEDING) AS x FROM a -- ~ UNBOUNDED
SELECT sum(id) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS x FROM a;
SELECT sum(id ORDER BY k) AS x FROM a -- remove it
SELECT sum(id) AS x FROM a;
SELECT idd AS x FROM a -- ~ did you mean
SELECT id AS x FROM a;
SELECT lenght(s) AS x FROM a -- ~ did you mean
SELECT length(s) AS x FROM a;
SELECT shop.public.a.id AS x FROM a -- table.column
SELECT a.id AS x FROM a;
SELECT b.id AS x FROM a -- ~ tables here
SELECT a.id AS x FROM a;
SELECT id FROM shop.public.a -- schema.table
SELECT id FROM public.a;
SELECT a.id FROM a, a -- ~ an alias
SELECT a.id FROM a, a other;
SELECT count(*) FROM a GROUP BY CUBE (id, k, s, n, -id, -k, -n) -- ~ only the sets
SELECT count(*) FROM a GROUP BY GROUPING SETS (id, k);
SELECT v.* FROM (SELECT id, k FROM a) r, LATERAL (VALUES (r.*)) v -- name the columns
SELECT v.* FROM (SELECT id, k FROM a) r, LATERAL (VALUES (r.id, r.k)) v;
SELECT x FROM a, ts_parse('default', s) x -- ~ FROM takes
SELECT x FROM a, string_to_table(s, ' ') x;
SELECT (ROW(id, k)).* FROM a -- name the fields
SELECT (ROW(id, k)).f1, (ROW(id, k)).f2 FROM a;
SELECT ARRAY[] AS x FROM a -- ~ add a cast
SELECT ARRAY[]::integer[] AS x FROM a;
SELECT id & B'101'::int AS x FROM a -- an integer
SELECT id & 5 AS x FROM a;
SELECT percentile_disc(k % 2) WITHIN GROUP (ORDER BY id) AS x FROM a GROUP BY k -- with CASE
SELECT CASE k % 2 WHEN 0 THEN percentile_disc(0) WITHIN GROUP (ORDER BY id) WHEN 1 THEN percentile_disc(1) WITHIN GROUP (ORDER BY id) END AS x FROM a GROUP BY k;
SELECT id OPERATOR(public.+) 1 AS x FROM a -- ~ built-in operators
SELECT id + 1 AS x FROM a;
SELECT s COLLATE C AS x FROM a -- ~ with the quotes
SELECT s COLLATE "C" AS x FROM a;
SELECT (s, s) ~~ ('x', '_') AS x FROM a -- ~ one by one
SELECT s ~~ 'x' AND s ~~ '_' AS x FROM a;
SELECT sin(id) AS x FROM a -- ~ when you read
SELECT id AS x FROM a;
SELECT xmlagg(s) AS x FROM a -- ~ string_agg
SELECT string_agg(s, ',' ORDER BY id) AS x FROM a;
SELECT current_user::text AS x FROM a -- as a constant
SELECT 'app'::text AS x FROM a;
SELECT JSON_OBJECT('a': id) AS x FROM a -- ~ jsonb_build_object
SELECT jsonb_build_object('a', id) AS x FROM a;
SELECT l = r AS x FROM (SELECT ROW(id) AS l, ROW(n) AS r FROM a) q -- ~ cast the fields
SELECT l = r AS x FROM (SELECT ROW(id::numeric) AS l, ROW(n) AS r FROM a) q;
SELECT to_jsonb('a') AS x FROM a -- ~ add a cast
SELECT to_jsonb('a'::text) AS x FROM a;
SELECT encode(s::bytea, 'base32') AS x FROM a -- ~ hex
SELECT encode(s::bytea, 'hex') AS x FROM a;
SELECT v < t AS x FROM a, b -- ~ one collation
SELECT v < t COLLATE "C" AS x FROM a, b;
SELECT date_trunc('fortnight', to_timestamp(id)) AS x FROM a -- ~ one of
SELECT date_trunc('week', to_timestamp(id)) AS x FROM a;
SELECT jsonb_build_object(ARRAY[id], k) AS x FROM a -- ~ give pairs
SELECT jsonb_build_object(id, k) AS x FROM a;
SELECT coalesce(ROW(id), ROW(n))::text AS x FROM a -- ~ same names
SELECT coalesce(ROW(id::numeric), ROW(n))::text AS x FROM a;
SELECT id::bytea AS x FROM a -- ~ to_hex
SELECT decode(lpad(to_hex(id), 8, '0'), 'hex') AS x FROM a;
SELECT (ARRAY[1, 2])[(id > 1)] AS x FROM a -- ~ add a cast with
SELECT (ARRAY[1, 2])[(id > 1)::integer] AS x FROM a;
SELECT to_char(id, 'RN') AS x FROM a -- ~ use FM
SELECT to_char(id, 'FM999,990.00') AS x FROM a;
SELECT to_char(id::float8, '990') AS x FROM a -- to numeric
SELECT to_char(id::float8::numeric, '990') AS x FROM a;
SELECT power(2::numeric, id % 9)::int AS x FROM a -- double precision
SELECT power(2::double precision, id % 9)::int AS x FROM a;
SELECT substring(s SIMILAR '#"_#"%' ESCAPE '#') AS x FROM a -- regular expression
SELECT substring(s FROM '^(.)') AS x FROM a;
SELECT s ~ '(?=x)' AS x FROM a -- use characters
SELECT s ~ 'x' AS x FROM a;
SELECT substring(s FROM '(?:x|2)+(2|22)*') AS x FROM a -- ~ single characters
SELECT substring(s FROM '[x2]+(2*)') AS x FROM a;
SELECT s ~ '(?:x{1,200}){1,20}' AS x FROM a -- ~ smaller bounds
SELECT s ~ '(?:x{1,20}){1,20}' AS x FROM a;
SELECT regexp_replace(s, 'x', '', 'ng') AS x FROM a -- only the letters
SELECT regexp_replace(s, 'x', '', 'g') AS x FROM a;
SELECT '1' + '2' AS x FROM a -- ~ to an argument
SELECT '1'::int + '2' AS x FROM a;
SELECT length(id) AS x FROM a -- ~ need a cast
SELECT length(id::text) AS x FROM a;
SELECT to_char(to_timestamp(id), 'YYYY J') AS x FROM a -- ~ double quotes
SELECT to_char(to_timestamp(id), 'YYYY "J"') AS x FROM a;
SELECT to_date('03-04', 'MM-DD') AS x FROM a -- ~ use YYYY
SELECT to_date('2024-' || '03-04', 'YYYY-MM-DD') AS x FROM a;
