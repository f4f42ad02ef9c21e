-- The bookkeeping of the serving job. It is a cache: the declarations themselves need no rows.

CREATE TABLE IF NOT EXISTS holdfast.holdfast_markers (
    sink text PRIMARY KEY, checkpoint bigint NOT NULL, marker text NOT NULL, updated_at timestamptz NOT NULL DEFAULT now());

CREATE TABLE IF NOT EXISTS holdfast.holdfast_owners (
    cluster text, job text, name text, login text NOT NULL, slots text[] NOT NULL, state text NOT NULL, error text,
    since timestamptz NOT NULL, lease timestamptz, PRIMARY KEY (cluster, job, name));

CREATE TABLE IF NOT EXISTS holdfast.holdfast_targets (
    job text, name text, relation oid NOT NULL, seal json NOT NULL, doubt text, PRIMARY KEY (job, name));

CREATE TABLE IF NOT EXISTS holdfast.holdfast_progress (
    series text, build text, job text NOT NULL, name text NOT NULL, token text NOT NULL, lsn pg_lsn, hold text, problem text,
    locked boolean NOT NULL, committed_at timestamptz NOT NULL, PRIMARY KEY (series, build));

CREATE TABLE IF NOT EXISTS holdfast.holdfast_backlog (build text, number bigint, records bytea NOT NULL, PRIMARY KEY (build, number));

-- The tables to which the job has given REPLICA IDENTITY FULL.
CREATE TABLE IF NOT EXISTS holdfast.holdfast_identities (relation regclass PRIMARY KEY);

-- What the job's leader last said about each view, and the table and definition that the view had then.
CREATE TABLE IF NOT EXISTS holdfast.holdfast_reports (
    id text PRIMARY KEY, version text, token text, build text, mode text, reason text, state text, error text, follows text[],
    behind timestamptz, relation oid, definition oid);
