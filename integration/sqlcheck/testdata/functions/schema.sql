DROP SCHEMA IF EXISTS other CASCADE;
CREATE SCHEMA other;
CREATE TYPE mood AS ENUM ('up', 'down');
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE TABLE shops (id int PRIMARY KEY, name varchar(5), least int);
CREATE TABLE sales (id int PRIMARY KEY, shop int, cents int, note text COLLATE "C", mood mood DEFAULT 'up', at timestamptz DEFAULT '2026-03-01 23:30Z');
CREATE VIEW other.sales AS SELECT id, shop, -cents AS cents FROM public.sales;
CREATE FUNCTION doubled(x int) RETURNS int LANGUAGE plpgsql AS 'BEGIN x := x * 2; RETURN x; END';
CREATE FUNCTION other.doubled(x int) RETURNS int LANGUAGE sql AS 'SELECT x * 3';
CREATE FUNCTION above(least_cents int) RETURNS TABLE (shop int, n bigint) LANGUAGE plpgsql
  AS 'BEGIN RETURN QUERY SELECT s.shop, count(*) FROM sales s WHERE s.cents > least_cents GROUP BY 1; END';
CREATE FUNCTION of_shop(int) RETURNS SETOF sales LANGUAGE sql AS 'SELECT * FROM sales WHERE shop = $1; -- all columns';
CREATE FUNCTION ids(shop int) RETURNS SETOF bigint LANGUAGE sql AS 'SELECT id FROM sales s WHERE s.shop = ids.shop -- a wider type';
CREATE FUNCTION shadowed(shop int) RETURNS TABLE (n bigint) LANGUAGE sql AS 'SELECT count(*) FROM sales WHERE shop = 1';
CREATE FUNCTION preferring(shop int) RETURNS TABLE (cents bigint) LANGUAGE plpgsql
  AS '#variable_conflict use_column
  DECLARE BEGIN RETURN QUERY SELECT sum(cents) FROM sales WHERE shop = 1; RETURN; END;';
CREATE FUNCTION numbered(OUT id int, a int, OUT total int, b int) RETURNS SETOF record LANGUAGE plpgsql
  AS 'BEGIN RETURN QUERY SELECT s.id, s.cents * $2 + $4 FROM sales s; END';
CREATE FUNCTION best(count int DEFAULT 2, kind mood DEFAULT 'up', unit text DEFAULT 'day') RETURNS TABLE (day timestamptz, total bigint) LANGUAGE plpgsql SET work_mem = '8MB'
  AS 'BEGIN RETURN QUERY SELECT date_trunc(unit, at) AS day, sum(cents) AS total FROM sales WHERE mood = kind GROUP BY day, shop ORDER BY total DESC LIMIT count; END';
CREATE FUNCTION counts(x int) RETURNS SETOF bigint STRICT LANGUAGE sql AS 'SELECT count(*) FROM sales WHERE cents > coalesce(x, 0)';
CREATE FUNCTION rounded() RETURNS TABLE (third int, note text, whole numeric) LANGUAGE sql AS 'SELECT cents / 3.0, note, cents::numeric(8, 2) FROM sales';
CREATE FUNCTION shorted() RETURNS SETOF shops LANGUAGE sql AS 'SELECT id, note, cents FROM sales';
CREATE FUNCTION atomic_ids(x int) RETURNS TABLE (id int) SET search_path = other BEGIN ATOMIC SELECT s.id FROM sales s WHERE s.cents > x; END;
CREATE FUNCTION inner_total() RETURNS bigint LANGUAGE sql AS 'SELECT sum(cents) FROM sales';
CREATE FUNCTION elsewhere() RETURNS TABLE (cents int, total bigint) LANGUAGE sql SET search_path = other, public AS 'SELECT cents, inner_total() FROM sales';
CREATE FUNCTION nested(x int) RETURNS TABLE (shop int, n bigint) LANGUAGE sql
  AS 'WITH a AS (SELECT * FROM above(x + 1)) SELECT doubled(shop), n FROM a UNION ALL SELECT x, max(i) FROM ids(x) i';
CREATE FUNCTION halves(x int) RETURNS SETOF int LANGUAGE sql AS 'VALUES (x / 2), (x - x / 2)';
CREATE FUNCTION ratios(x int) RETURNS SETOF bigint LANGUAGE sql AS 'SELECT sum(cents / x) FROM sales';
CREATE FUNCTION total_of(x int) RETURNS numeric STRICT LANGUAGE sql AS 'SELECT coalesce(sum(cents), 0) FROM sales WHERE shop = x';
CREATE FUNCTION dearest(x int) RETURNS int LANGUAGE sql AS 'SELECT id FROM sales WHERE shop = x ORDER BY cents DESC, id';
CREATE FUNCTION name_of(x int) RETURNS text RETURN (SELECT name FROM shops WHERE id = x);
CREATE FUNCTION only_sale(x int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT cents FROM sales WHERE shop = x); END';
CREATE FUNCTION since() RETURNS SETOF int LANGUAGE sql AS $$SELECT id FROM sales WHERE at > '2026-03-02'$$;
CREATE FUNCTION labels(c char(3), f double precision, a int[], v varchar) RETURNS SETOF text LANGUAGE sql AS $$SELECT concat(c, f, v) FROM sales WHERE id = ANY (a)$$;
CREATE TYPE tags AS (tag text);
CREATE TABLE posts (id int PRIMARY KEY, tag tags);
CREATE FUNCTION cents_of(x bigint) RETURNS int LANGUAGE sql AS 'SELECT cents FROM sales WHERE id = x AND cents > 5';
CREATE FUNCTION seller_of(x int) RETURNS text LANGUAGE sql AS 'SELECT h.name FROM shops h, sales s WHERE s.id = x AND h.id = s.shop LIMIT 1';
CREATE FUNCTION least_of(x int) RETURNS int LANGUAGE sql AS 'SELECT h.least FROM sales s LEFT JOIN shops h ON h.id = s.shop WHERE s.id = x';
CREATE FUNCTION sum_of(x int) RETURNS bigint LANGUAGE sql AS 'SELECT sum(cents) FROM sales WHERE shop = x GROUP BY shop';
CREATE FUNCTION sells(x int) RETURNS bool LANGUAGE sql AS 'SELECT true FROM sales WHERE shop = x';
