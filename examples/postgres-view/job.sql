CREATE MATERIALIZED VIEW best_customers AS
SELECT * FROM (
  SELECT c.country, rank() OVER (PARTITION BY c.country ORDER BY sum(o.cents) DESC) AS place, c.name, sum(o.cents) AS cents
  FROM orders o JOIN customers c ON c.id = o.customer
  GROUP BY c.id
) ranked
WHERE place <= 2;
