-- Names.
SELECT 1, 'a' AS text, NULL AS nothing;
SELECT public.a.id, a.j, twice FROM public.a;
SELECT x.*, y.t FROM a x (p, q) JOIN b y ON p = y.id;
SELECT u.*, t FROM a JOIN b USING (id, k) AS u;
SELECT z.p, z.t FROM (a FULL JOIN b USING (k)) z (p);
SELECT * FROM a NATURAL FULL JOIN b;
SELECT n FROM b JOIN a USING (n);
SELECT n FROM a RIGHT JOIN b USING (n);
SELECT * FROM (SELECT id, v AS c FROM a) x JOIN (SELECT c FROM b) y USING (c);
SELECT * FROM (SELECT c FROM b) y LEFT JOIN (SELECT id, s AS c FROM a) x USING (c);
SELECT -id AS id FROM a ORDER BY id LIMIT 2;
SELECT -id AS id FROM a ORDER BY id + 0 LIMIT 2;
SELECT k % 2 AS k, count(*) FROM a GROUP BY k;
WITH a AS (SELECT id + 1 AS id FROM a), c (x) AS (WITH a AS (SELECT id * 2 FROM a) TABLE a) SELECT x, p.id FROM c, public.a p WHERE x = p.id;
WITH a AS (SELECT 1) TABLE nested;
-- Literals and VALUES.
SELECT '1' AS x UNION SELECT id FROM b;
SELECT NULL AS x, 'a' AS y FROM a UNION ALL SELECT n, c FROM b;
(SELECT '1' AS x FROM a LIMIT 1) UNION ALL SELECT 2.5;
VALUES (1, 'a'), (2.5, NULL), ('3', 'c') ORDER BY -column1 LIMIT 2;
SELECT id FROM a WHERE 'true' ORDER BY 1 LIMIT '2' OFFSET 0.6;
SELECT id FROM a ORDER BY 1 LIMIT 9223372036854775807 OFFSET 1;
SELECT id FROM a LIMIT NULL OFFSET NULL;
SELECT k FROM a ORDER BY k OFFSET 2 FETCH FIRST 0 ROWS WITH TIES;
SELECT id FROM a, (SELECT '2%' AS pattern, 'day' AS unit) p WHERE s LIKE pattern;
-- Grouping.
SELECT 1 FROM a HAVING true;
SELECT 1 FROM a GROUP BY ();
SELECT 1 FROM a ORDER BY count(*);
SELECT count(*) FROM a HAVING false;
SELECT count(*) FROM a WHERE false;
SELECT 'x', count('y'), max('z') FROM a GROUP BY 1;
SELECT k, s, count(j) FILTER (WHERE id > 1) FROM a GROUP BY (k, s);
SELECT a.*, count(b.id) FROM a LEFT JOIN b USING (k) GROUP BY a.id;
SELECT (k + 1) * 2 AS x, lower(v), v || 'x' AS y FROM a GROUP BY k + 1, v;
SELECT upper(coalesce(v, 'a')), max(id) FROM a GROUP BY coalesce(v, 'a');
SELECT upper(s::varchar(1)) FROM a GROUP BY s::varchar(1);
SELECT id > 1 AND k > 1 OR s = 'x' AS x FROM a GROUP BY id > 1 AND k > 1, s;
SELECT v::bpchar FROM a GROUP BY v;
SELECT b.id FROM b JOIN (SELECT DISTINCT v FROM a) x ON v = c;
SELECT * FROM (SELECT max(k) AS x FROM a WHERE id > 9) l FULL JOIN (SELECT max(k) AS y FROM b) r ON x = y;
SELECT * FROM (SELECT DISTINCT k AS x FROM a) l FULL JOIN (SELECT DISTINCT k AS y FROM b) r ON x = y;
-- Ranks.
SELECT * FROM (SELECT k, rank() OVER (ORDER BY count(*) DESC, max(id)) FROM a GROUP BY k HAVING min(id) > 1) x WHERE rank <= 2;
SELECT * FROM (SELECT id, rank() OVER (w ORDER BY id) FROM a WINDOW w AS (PARTITION BY k)) x WHERE rank = 1 AND id > 2;
SELECT * FROM (SELECT id, n, rank() OVER (PARTITION BY n ORDER BY id) FROM a OFFSET 0) x WHERE rank < 3 AND n::text = '1.00';
SELECT * FROM (SELECT id, rank() OVER () FROM a) x WHERE rank < 1;
SELECT id FROM (SELECT id, row_number() OVER () FROM a) x;
SELECT b.id, x.s FROM b LEFT JOIN (SELECT *, row_number() OVER (PARTITION BY k ORDER BY id DESC) AS r FROM a) x ON x.k = b.k AND r = 1;
SELECT id, row_number() OVER (ORDER BY id DESC) FROM a ORDER BY id DESC LIMIT 2 OFFSET 1;
SELECT k, rank() OVER (ORDER BY count(*) DESC) AS place FROM a GROUP BY k ORDER BY place, k LIMIT 3;
SELECT DISTINCT ON (k) k, id FROM a ORDER BY k, id DESC;
-- All readers of a WITH query see the same rows, whichever those are.
WITH x AS (SELECT id > 2 AS high, id <= 2 AS low FROM a LIMIT 2) SELECT high FROM x EXCEPT ALL SELECT NOT low FROM x;
WITH x AS (SELECT a.id::text AS name, a.id FROM a, b LIMIT 6) SELECT name::int FROM x EXCEPT ALL SELECT id FROM x;
WITH x AS (SELECT id::text AS name, id, row_number() OVER () AS r FROM a) SELECT name::int FROM x WHERE r <= 2 INTERSECT SELECT id FROM x WHERE r IN (3, 4, 5);
-- Expressions that would fail for rows that the query removes.
SELECT id FROM a WHERE 10 / k > 1 AND k <> 0;
SELECT * FROM ratios WHERE k <> 0;
SELECT number FROM ratios;
SELECT CASE WHEN k > 0 THEN ratio END FROM ratios;
SELECT ratio FROM b LEFT JOIN ratios ON number = b.id;
SELECT sum(10 / k) FILTER (WHERE k > 0) FROM a;
SELECT k, sum(10 / k) FROM a GROUP BY k HAVING k > 0;
SELECT * FROM (SELECT a.id, a.k FROM a JOIN b USING (id) OFFSET 0) x WHERE 10 / k > 1;
SELECT * FROM (SELECT k FROM a ORDER BY id DESC LIMIT 2) x WHERE 10 / k > 1;
SELECT a.id, t FROM a JOIN b ON s::int = b.id WHERE a.k + 1 > 1;
SELECT a.id FROM a JOIN b ON a.id = b.id AND 10 / a.k > b.k;
-- Collations and functions.
SELECT upper(x) AS l, upper(y) AS r FROM (SELECT v COLLATE "C" AS x, v || s AS y FROM a) q;
SELECT upper(x COLLATE "C") FROM (SELECT lower(upper(v)) AS x FROM a) q;
SELECT upper(x || (s COLLATE "POSIX")) FROM (SELECT v COLLATE "C" AS x, s FROM a) q;
SELECT upper(s) FROM (SELECT s FROM a UNION ALL SELECT v FROM a) q;
SELECT upper(max(v) FILTER (WHERE id < 3)) FROM a;
SELECT lower(v) FROM a GROUP BY 1 ORDER BY lower(v) COLLATE "C" LIMIT 2;
SELECT share(n, k), percent(id, '7'), filled(v), shout(v), shout(s) AS plain, upper(label(v)) FROM a;
SELECT same(n), percent(count(*), sum(k)), share(1, 0) FROM b GROUP BY same(n);

SELECT upper(max(s COLLATE "C") || max(v)), upper(max(label(s COLLATE "C") || v)) AS other FROM a;
SELECT upper(s) FROM (SELECT s COLLATE "default" FROM a UNION ALL SELECT v FROM a) q;
SELECT upper(x) FROM (SELECT 'é' COLLATE "C.utf8" AS x) q;
SELECT initial(s, v) FROM a;
