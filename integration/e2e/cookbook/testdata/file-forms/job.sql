SET TIME ZONE 'America/New_York';
CREATE SERVER disk FOREIGN DATA WRAPPER filesystem;
CREATE VIEW sales AS
  SELECT *, at::timestamp AS wall, price::float8 / 3 AS third, interval '90 minutes' AS wait, 'ab'::bytea AS bytes,
    jsonb_build_object('price', price, 'day', day) AS inferred
  FROM read_csv('sales.csv');

CREATE FOREIGN TABLE as_json (city text, items bigint, price numeric, paid boolean, day date, at timestamptz, wall timestamp,
  third float8, wait interval, bytes bytea, inferred jsonb) SERVER disk OPTIONS (path 'json', format 'json');
CREATE FOREIGN TABLE as_csv (city text, items bigint, price numeric, paid boolean, day date, at timestamptz, wall timestamp,
  third float8, wait interval, bytes bytea, inferred jsonb) SERVER disk OPTIONS (path 'csv', format 'csv');

INSERT INTO as_json TABLE sales;
INSERT INTO as_csv TABLE sales;
