-- function counted(integer,integer) reads the table q
SELECT counted(id, 1) FROM p;
-- function writes(integer) runs the statement DELETE
SELECT writes(1) FROM p;
-- reads CURRENT_DATE
SELECT late(id) FROM p;
-- reads the table q
SELECT id ### 1 FROM p;
-- reads the table q
SELECT tally(id) FROM p;
-- reads the table q
SELECT id::known FROM p;
-- reads the catalog
SELECT s::regclass FROM p;
-- current_setting(app.tenant)
SELECT current_setting('app.tenant', true) FROM p;
-- random()
SELECT random() FROM p;
-- ltree syntax error
SELECT path <@ 'a..b' FROM p;
-- comparing values of type public.citext
SELECT ci FROM p GROUP BY ci;
-- as the equality of a join
SELECT a.id FROM p a JOIN p b ON a.ci = b.ci AND a.k = b.k;
-- in a join without an equality
SELECT a.id FROM p a JOIN p b ON a.path <@ b.path;
-- outer join
SELECT s FROM p LEFT JOIN q ON p.k = q.k AND s < t;
-- could not identify an ordering operator
SELECT id FROM p ORDER BY point(id, k) LIMIT 1;
-- function f(integer) uses the function counted(integer,integer), which reads the table q
BEGIN RETURN counted(x, x); END;
-- reads the table q
DECLARE r pair := (SELECT (id, t) FROM q LIMIT 1); BEGIN RETURN r.a; END;
-- reads the table q
BEGIN x := count(*) FROM q; RETURN x; END;
-- reads the table q
BEGIN WITH q AS (SELECT * FROM q) SELECT id INTO x FROM q; RETURN x; END;
-- reads the table q
BEGIN RETURN 1 / x; EXCEPTION WHEN OTHERS THEN FOR x IN TABLE q LOOP END LOOP; RETURN x; END;
-- cannot inspect
DECLARE c CURSOR FOR SELECT id FROM q; BEGIN OPEN c; FETCH c INTO x; RETURN x; END;
-- runs the statement INSERT
BEGIN INSERT INTO q VALUES (x); RETURN x; END;
-- runs the statement DELETE
BEGIN RETURN (x).writes; END;
-- runs EXECUTE
BEGIN EXECUTE 'SELECT 1' INTO x; RETURN x; END;
-- function now(), which does not depend on its arguments alone
BEGIN IF x > 0 THEN RAISE NOTICE '%', now(); END IF; RETURN x; END;
-- function pg_sleep
BEGIN PERFORM pg_sleep(1); RETURN x; END;
-- may read the clock
BEGIN RETURN 'today'::date - '2000-01-01'::date; END;
-- catches timeouts
BEGIN RETURN x; EXCEPTION WHEN query_canceled THEN RETURN 0; END;
-- GROUP BY
SELECT total(1) FROM p;
