-- What the program "revisions" must write for the rows of sales, as a batch query. Times are in milliseconds.
WITH totals AS (
  SELECT key, time / 10000 * 10000 AS start, sum(amount) AS amount FROM sales GROUP BY 1, 2
), pauses AS (
  SELECT *, time - lag(time) OVER (PARTITION BY key ORDER BY time) AS pause FROM sales
), sessions AS (
  SELECT *, count(*) FILTER (WHERE pause > 4000) OVER (PARTITION BY key ORDER BY time) AS session FROM pauses
), best AS (
  SELECT *, row_number() OVER (PARTITION BY start ORDER BY amount DESC) AS rank FROM totals
), largest AS (
  SELECT *, row_number() OVER (PARTITION BY key, time / 3600000 ORDER BY amount DESC) AS rank FROM sales
)
SELECT concat_ws(' ', 'small', key, start), amount::text FROM totals WHERE amount < 100
UNION ALL SELECT concat_ws(' ', 'session', key, min(time)), sum(amount)::text FROM sessions GROUP BY key, session
UNION ALL SELECT concat_ws(' ', 'best', start, rank), concat_ws(' ', key, amount) FROM best WHERE rank <= 2
UNION ALL SELECT concat_ws(' ', 'largest', key, rank), amount::text FROM largest WHERE rank <= 2
UNION ALL SELECT concat_ws(' ', 'distinct', key, amount), amount::text FROM pauses WHERE pause IS NULL OR pause >= 7000;
