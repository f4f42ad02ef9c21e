-- The database that a release serves. A store has its own copy of all this, so a view may be added here for the next release.

CREATE TABLE customers (id int PRIMARY KEY, country text);
CREATE TABLE orders (id serial PRIMARY KEY, customer int, cents numeric, note text, at timestamptz);
CREATE TABLE log (line text); -- has no key, and equal rows
CREATE SEQUENCE rounds;
CREATE FUNCTION taxed(cents numeric) RETURNS numeric IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN cents * 1.19; END';

CREATE PROCEDURE change() LANGUAGE plpgsql AS $$
DECLARE
    round int := nextval('rounds');
BEGIN
    UPDATE customers SET country = 'country ' || round % 4 WHERE id = round % 7;
    UPDATE orders SET cents = cents + 1, note = note || ' changed' WHERE id % 9 = round % 9;
    DELETE FROM orders WHERE id % 11 = round % 11 OR cents = (SELECT max(cents) FROM orders);
    INSERT INTO orders (customer, cents, note, at)
    SELECT i % 8, i * 7 % 31 + round, 'boxes of ' || i, timestamptz '2026-03-01Z' + i * interval '5 hours' FROM generate_series(1, 20) i;
    DELETE FROM log WHERE ctid = (SELECT min(ctid) FROM log);
    INSERT INTO log VALUES ('round ' || round), ('round ' || round), (NULL);
END $$;

INSERT INTO customers SELECT i, 'country ' || i % 3 FROM generate_series(0, 6) i;
CALL change();
CALL change();

CREATE SCHEMA expected;

-- Incremental views.
CREATE VIEW expected.revenue AS
SELECT country, sum(cents) AS cents, max(cents), count(DISTINCT note) FROM orders o JOIN customers c ON c.id = o.customer GROUP BY 1;
CREATE VIEW expected.placed AS SELECT o.id, country, cents FROM orders o LEFT JOIN customers c ON c.id = o.customer;
CREATE VIEW expected.running AS SELECT id, sum(cents) OVER (PARTITION BY customer ORDER BY id) FROM orders;
CREATE VIEW expected.largest AS SELECT id, cents FROM orders ORDER BY cents DESC, id LIMIT 5;
CREATE VIEW expected.lines AS TABLE log;

-- Only the database can compute these functions, so the view delegates them.
CREATE VIEW expected.delegated AS SELECT to_tsvector('english', note)::text AS words, sum(taxed(cents)) FROM orders GROUP BY 1;

-- This view is recomputed because of its query, and the next one on request.
CREATE VIEW expected.recursed AS WITH RECURSIVE n (i) AS (SELECT max(id) FROM orders UNION SELECT i / 2 FROM n) TABLE n;

SELECT holdfast.create_view(viewname::text, definition) FROM pg_views WHERE schemaname = 'expected';

CREATE VIEW expected.recomputed AS SELECT customer, avg(cents) FROM orders GROUP BY 1;
SELECT holdfast.create_view('recomputed', pg_get_viewdef('expected.recomputed'), mode => 'recomputed');

CREATE VIEW expected.adopted AS SELECT customer, count(*), sum(cents) FROM orders GROUP BY 1;
CREATE MATERIALIZED VIEW adopted AS SELECT customer, count(*), sum(cents) FROM orders GROUP BY 1;
CREATE UNIQUE INDEX ON adopted (customer);
SELECT holdfast.adopt_view('adopted');

-- Views of an incremental and of a recomputed view.
CREATE VIEW expected.stacked AS SELECT sum(cents) FROM expected.revenue;
SELECT holdfast.create_view('stacked', 'SELECT sum(cents) FROM revenue');
CREATE VIEW expected.follower AS SELECT sum(i) FROM expected.recursed;
SELECT holdfast.create_view('follower', 'SELECT sum(i) FROM recursed');

-- A view that keeps the time zone of its declaration.
CREATE VIEW expected.days AS SELECT (at AT TIME ZONE 'America/Lima')::date, sum(cents) FROM orders GROUP BY 1;
SET TIME ZONE 'America/Lima';
SELECT holdfast.create_view('days', 'SELECT at::date, sum(cents) FROM orders GROUP BY 1');
