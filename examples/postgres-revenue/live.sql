-- The sandbox runs this file beside the job.

-- Waits until the job's table equals the batch query, for at most ten minutes.
CREATE PROCEDURE await_revenue() LANGUAGE plpgsql AS $$
BEGIN
  FOR i IN 1..3000 LOOP
    EXIT WHEN NOT EXISTS (
      SELECT at::date, country, sum(cents) FROM orders JOIN customers c ON c.id = customer GROUP BY 1, 2
      EXCEPT TABLE revenue);
    COMMIT; -- no transaction stays open while the procedure waits
    PERFORM pg_sleep(0.2);
  END LOOP;
END $$;

CALL await_revenue();
SELECT 'at first', * FROM revenue ORDER BY day, country;

INSERT INTO orders VALUES (5, 3, 800, '2026-03-02 11:00Z'), (6, 2, 99, '2026-03-02 12:00Z');
CALL await_revenue();
SELECT 'after two more orders', * FROM revenue ORDER BY day, country;
