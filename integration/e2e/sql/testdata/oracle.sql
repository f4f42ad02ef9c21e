-- Each transaction of the test ends with step(), which advances the clock and stores the answer of each view in the schema `queries`.
-- Each job has a schema of its name, with a view of the clock. That view also says which query each of the job's results has.
CREATE SCHEMA queries;
CREATE TABLE clock (id int PRIMARY KEY, tick int);
INSERT INTO clock VALUES (1, 0);
CREATE TABLE ticks (tick int PRIMARY KEY, began pg_lsn, ended pg_lsn);
CREATE TABLE expected (tick int, query text, answer text, PRIMARY KEY (tick, query));
CREATE TABLE observed (n bigserial, observer text, job text, lsn pg_lsn, tick int, query text, answer text);

CREATE FUNCTION answer(relation regclass) RETURNS text STABLE LANGUAGE plpgsql SET DateStyle = ISO SET TimeZone = 'Europe/Berlin' AS $$
DECLARE
    names text = (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
        WHERE attrelid = relation AND attnum > 0 AND NOT attisdropped AND attname <> '_holdfast_key');
    lines text;
BEGIN
    EXECUTE format('SELECT string_agg(line, '' '' ORDER BY line) FROM (SELECT ROW(%s)::text AS line FROM %s) q', names, relation) INTO lines;
    RETURN concat(names, ': ', left(lines, 1500), ' ', md5(lines));
EXCEPTION WHEN data_exception THEN
    RETURN SQLERRM;
END $$;

CREATE FUNCTION step(began pg_lsn) RETURNS void LANGUAGE sql AS $$
    UPDATE clock SET tick = tick + 1;
    INSERT INTO expected SELECT tick, relname, answer(oid) FROM clock, pg_class WHERE relnamespace = 'queries'::regnamespace;
    INSERT INTO ticks SELECT tick, began, pg_current_wal_insert_lsn() FROM clock;
$$;

-- One statement reads the position and all results of a job, so they are of one snapshot.
CREATE FUNCTION observe(observer text, job text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
    EXECUTE format('INSERT INTO observed (observer, job, lsn, tick, query, answer)
        SELECT $1, $2, (SELECT lsn FROM holdfast_positions WHERE job = $2), tick, query, answer(($2 || ''.v'' || place)::regclass)
        FROM (SELECT) one LEFT JOIN %I.now ON true LEFT JOIN unnest(string_to_array(queries, '' '')) WITH ORDINALITY u (query, place) ON true', job)
        USING observer, job;
END $$;

-- The views of the job `recomputed` change on their own. Each must have the answer of some tick that is not older than its position.
CREATE SCHEMA recomputed;
CREATE TABLE observed_recomputed (n bigserial, lsn pg_lsn, query text, answer text);
CREATE VIEW recomputed_answers AS
    SELECT relname::text COLLATE "default" AS query, answer(oid) FROM pg_class WHERE relnamespace = 'recomputed'::regnamespace AND relkind = 'r';

-- A reader could miss a state, so each commit also observes itself.
CREATE TABLE holdfast_positions (job text, source text, lsn pg_lsn, committed_at timestamptz NOT NULL, PRIMARY KEY (job, source));
CREATE FUNCTION observe_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    IF NEW.job = 'recomputed' THEN
        INSERT INTO observed_recomputed (lsn, query, answer) SELECT NEW.lsn, * FROM recomputed_answers;
    ELSE
        PERFORM observe('commit', NEW.job);
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER observe AFTER INSERT OR UPDATE ON holdfast_positions FOR EACH ROW EXECUTE FUNCTION observe_commit();

CREATE VIEW faults AS
    SELECT n, format(E'a %s of %s at tick %s differs from PostgreSQL:\n got %s\nwant %s\n%s', observer, job, tick, o.answer, e.answer,
        pg_get_viewdef(to_regclass('queries.' || query))) AS fault
    FROM observed o LEFT JOIN expected e USING (tick, query) WHERE (o.answer = e.answer) IS NOT TRUE
UNION ALL
    SELECT n, format(E'the recomputed view %s has no answer of PostgreSQL since its position %s:\n got %s', query, lsn, answer)
    FROM observed_recomputed o, LATERAL (SELECT coalesce(max(tick), 0) - 1 AS oldest FROM ticks WHERE began <= lsn) t
    WHERE NOT EXISTS (SELECT FROM expected e WHERE tick >= oldest AND e.query = o.query AND e.answer = o.answer)
UNION ALL
    SELECT n, format('a %s of %s has tick %s, which does not fit its position %s', observer, job, o.tick, lsn)
    FROM observed o JOIN ticks own USING (tick) LEFT JOIN ticks later ON later.tick = o.tick + 2
    WHERE lsn IS NULL OR lsn <= own.ended OR lsn >= later.began
UNION ALL
    SELECT n, format('a %s of %s goes back from tick %s to %s', observer, job, before, tick)
    FROM (SELECT *, lag(tick) OVER (PARTITION BY observer, job ORDER BY n) AS before FROM observed) o WHERE tick < before;
