-- The sandbox runs this file beside the job.

-- Waits until the job has passed an LSN, for at most ten minutes.
CREATE PROCEDURE await_job(written pg_lsn) LANGUAGE plpgsql AS $$
BEGIN
  FOR i IN 1..3000 LOOP
    IF to_regclass('holdfast_positions') IS NOT NULL THEN
      EXIT WHEN (SELECT lsn >= written FROM holdfast_positions WHERE job = 'best_customers');
    END IF;
    COMMIT; -- no transaction stays open while the procedure waits
    PERFORM pg_sleep(0.2);
  END LOOP;
END $$;

CALL await_job(pg_current_wal_lsn());
SELECT 'at first', country, place, name, cents FROM best_customers ORDER BY country, place;

BEGIN;
UPDATE customers SET country = 'DE' WHERE name = 'Ada';
UPDATE orders SET cents = 900 WHERE id = 5;
DELETE FROM orders WHERE id = 1;
COMMIT;

CALL await_job(pg_current_wal_lsn());
SELECT 'then', country, place, name, cents FROM best_customers ORDER BY country, place;
