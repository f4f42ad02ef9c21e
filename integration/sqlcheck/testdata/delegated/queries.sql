SELECT id, setweight(to_tsvector('english', s), 'A') || coalesce(to_tsvector(ci), '') AS words, ts_rank(to_tsvector(s), 'alp') FROM p;
SELECT id FROM p WHERE to_tsvector(s) @@ to_tsquery('cat | alp') OR s % 'Évia' OR unaccent(s) = '12';
SELECT subpath(path, 0, 1), nlevel(path), path <@ 'a.b' AS below, path ~ '*.c' AS matches, path = ANY (ARRAY['b', path || 'x'::ltree]::ltree[]) AS listed FROM p;
SELECT ci = 'AB' AS same, ci IN ('c', 'b') AS listed, lower(ci), ip << '10.0.0.0/8' AS inside, host(ip), ip::text, hstore('k', s) -> 'k' AS v FROM p;
SELECT (two).b, two IS NULL AS empty, ROW(id, s)::pair AS made, id::bit(4) & B'0110' AS bits, enum_first(m), int4range(0, k) @> 1 AS has, xmlelement(NAME a, s)::text FROM p;
SELECT s < 'b' AS a, s BETWEEN 'a' AND 'F' AS b, greatest(s, 'B'), sv > 'z' AS c, s COLLATE numbers > '9' AS d, (k, s) > (1, 'b') AS e, s < 'b' COLLATE "sv-x-icu" AS f FROM p;
SELECT early(s) AS a, early(sv) AS b, quote_literal(sv) > '''z' AS c, least(sv, 'x') FROM p;
SELECT s ~ '(.)\1|\mc' AS a, regexp_replace(s, '.*?a', E'\\\\$1''') AS b, 'alps' SIMILAR TO left(s, 1) || '%' AS c, substring(s SIMILAR '%#"a_#"%' ESCAPE '#') FROM p;
SELECT ln(n), n ^ 2 AS square, to_char(n::float8, '9.9'), n ** 2 AS twice, jsonb_path_query_first(j, '$.type()'), j < '2' AS less FROM p;
SELECT steps(id), steps(base => 1, x => id) AS named, fib(k), number(s), round(n::float8, 1) FROM p;
SELECT id, fib(generate_series(1, fib(k))), g FROM p, generate_series(0, nlevel(path)) g;
-- on the nodes
SELECT gross(n), public.gross(id) AS whole, label(k), half(id), steps(3), current_setting('TimeZone'), NULL::ltree FROM p;
-- on the nodes
SELECT id FROM p WHERE s SIMILAR TO '%(lp|ur)%';
-- fails
SELECT id, inverse(k) FROM p;
-- fails
SELECT count(*) FROM p WHERE steps(10 / k) < 100;
SELECT CASE WHEN k <> 0 THEN inverse(k) END AS a, CASE WHEN k = 0 THEN 0 ELSE endless(k) + fib(4 / k) END AS b, k = 0 OR endless(k) > 1 AS c FROM p;
SELECT endless(k) FROM p WHERE fib(k) > 0 AND endless(k) < 3;
SELECT x.i, t FROM (SELECT k, inverse(k) AS i FROM p) x JOIN q USING (k);
SELECT nlevel(path), fib(nlevel(path)), sum(number(s)) FROM p GROUP BY nlevel(path) HAVING steps(count(*)::int) > 0;
SELECT p.id, q.id AS other FROM p FULL JOIN q ON nlevel(path) = inverse(q.k) % 7 AND t > 'a';
SELECT s, t FROM p JOIN q ON p.k = q.k AND s > t;
SELECT id FROM p WHERE s > (SELECT min(t) FROM q WHERE t <> '');
SELECT k, min(s), max(s) FILTER (WHERE id > 1), max(sv) AS sv, min(ip) AS ip, lower(max(ci)), count(*), sum(k) FROM p GROUP BY ROLLUP (k);
SELECT id, (SELECT max(c) FROM q WHERE q.k = p.k), (SELECT product(q.id) FROM q WHERE q.k = p.k) FROM p;
SELECT product(n), product(DISTINCT k) FILTER (WHERE k > 0) AS ks, regr_count(id, k), count(DISTINCT ci), glue(s ORDER BY id DESC) FROM p;
SELECT k, string_agg(s, ',' ORDER BY s DESC), percentile_disc(0.5) WITHIN GROUP (ORDER BY s), mode() WITHIN GROUP (ORDER BY sv) FROM p GROUP BY k;
SELECT p.id, (SELECT jsonb_agg(jsonb_build_object('t', t, 'c', c) ORDER BY t) FROM q WHERE k = p.k) AS lines FROM p;
SELECT id, s FROM p ORDER BY s DESC NULLS LAST, id LIMIT 3;
SELECT DISTINCT ON (k) k, id FROM p ORDER BY k, path, j DESC, id;
SELECT p.id, x.t FROM p, LATERAL (SELECT t FROM q WHERE q.k = p.k ORDER BY t LIMIT 2) x;
SELECT id, rank() OVER (ORDER BY ci), lag(id) OVER (PARTITION BY k ORDER BY s, id), sum(id) OVER (ORDER BY s DESC) FROM p;
SELECT k, string_agg(DISTINCT s, '|'), array_to_string(array_agg(DISTINCT sv), '|'), (array_agg(id ORDER BY s, id))[1], array_agg(m ORDER BY s, id) AS moods FROM p GROUP BY k;
SELECT jsonb_agg(q ORDER BY t), glue(id || ',') = string_agg(id || ',', '') AS aligned FROM q;
SELECT id, (SELECT glue(x) FROM unnest(ARRAY['z', s, 'a']) x), (SELECT glue(t) FROM (SELECT * FROM q ORDER BY id DESC) y) AS sorted FROM p;
SELECT (array_agg(to_tsvector(s) ORDER BY id))[1] AS first, (array_agg(id ORDER BY id))[2] AS second FROM p;
SELECT id % 2 AS k, total(id) AS a, total(array_agg(id ORDER BY id)) AS b, total(total(ARRAY[id])) FILTER (WHERE id > 1) AS c FROM p GROUP BY 1;
SELECT total(ARRAY[id]), total(ARRAY[1]) AS one, (SELECT total(o.id + p.id) FROM p o) AS rest FROM p WHERE total(ARRAY[id]) > 2;
