package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
)

// Findings is what the leader of a job learns from a database.
type Findings struct {
	// Rival is set while another job runs in this one's place.
	Rival *RivalError
	// Doubts says which tables may differ from their queries, and why.
	Doubts []string
	// Restoring is set while pg_restore is connected.
	Restoring bool
}

// Add adds the findings in another database.
func (f *Findings) Add(other Findings) {
	*f = Findings{cmp.Or(f.Rival, other.Rival), append(f.Doubts, other.Doubts...), f.Restoring || other.Restoring}
}

// attendQuery shows the lag and the time in the name of the session, which costs no write.
const attendQuery = `SELECT set_config('application_name', concat('holdfast owner ', ` + clusterJob + `, ' ', $3::int, ' ', date_part('epoch', now())::int8), NOT $2::bool),
	` + pgsession.IsRestoring + ` AS restoring,
	has_table_privilege(to_regclass('holdfast_owners'), 'UPDATE') AND has_table_privilege(to_regclass('holdfast_targets'), 'SELECT') AS installed FROM me`

const standingQuery = `SELECT (SELECT count(*) FROM holdfast_owners o WHERE (o.cluster, o.job, o.slots) = (me.cluster, me.job, me.slots)
		AND o.name = ANY (me.names) AND o.login = session_user AND ` + inCharge + `) = cardinality(me.names) AS owns,
	EXISTS (SELECT FROM holdfast_owners o WHERE o.job = me.job AND state = 'displaced') AS succeeds,
	ARRAY(SELECT name FROM holdfast_owners o WHERE (o.cluster, o.job) = (me.cluster, me.job) AND o.name <> ALL (me.names) AND ` + inCharge + `) AS omitted,
	ARRAY(SELECT doubt FROM holdfast_targets t WHERE t.job = me.job AND t.name = ANY (me.names) AND doubt IS NOT NULL ORDER BY name) AS doubts FROM me`

// Attend shows that the job runs, and must be called every few seconds. It claims the job's tables if no running job has them, and
// if `runs` confirms that the job has not just been ended.
func (r *Registry) Attend(ctx context.Context, runs func() bool) (Findings, error) {
	var f struct {
		Findings
		Installed, Owns, Succeeds bool
		Omitted                   []string
	}
	if err := r.get(ctx, &f, attendQuery, fmt.Sprint(r.db.IsDirect), fmt.Sprint(min(r.owner.Lag.Milliseconds(), math.MaxInt32))); err != nil || f.Restoring && !f.Installed {
		return f.Findings, err
	}
	if !f.Restoring {
		if err := r.migrate(ctx, f.Installed); err != nil {
			return f.Findings, err
		}
	}
	if f.Installed {
		if err := r.get(ctx, &f, standingQuery); err != nil || f.Restoring {
			return f.Findings, err
		}
	}
	for i := 0; i < len(f.Omitted) && runs(); i++ { // a submission has failed to release these tables, which would still look current
		if err := r.Release(ctx, f.Omitted[i]); err != nil {
			return f.Findings, err
		}
	}
	if f.Owns && f.Succeeds {
		_, _ = r.dropAbandoned(ctx) // the next call tries again
	}
	if f.Owns {
		return f.Findings, nil
	}
	err := r.BeginClaim(ctx, false)
	if errors.As(err, &f.Rival) {
		return f.Findings, r.change(ctx, `INSERT INTO holdfast_owners (cluster, job, name, login, slots, state, since)
			SELECT cluster, job, unnest(names), session_user, slots, 'displaced', now() FROM me ON CONFLICT DO NOTHING`)
	}
	if err == nil && !runs() {
		return f.Findings, r.db.Exec(ctx, "ROLLBACK")
	}
	if err == nil {
		_, err = r.Commit(ctx)
	}
	return f.Findings, err
}

// Report stores the state of the job's results, if it has changed. A pooler hides the name of a session, so a job behind one renews a lease.
// During a change of ownership Report does nothing, because that change locks the same rows in another order.
// `views` has the results with a state of their own, by their quoted names.
func (r *Registry) Report(ctx context.Context, state, cause string, views map[string]*holdfastv1.ViewStatus) error {
	return r.change(ctx, `UPDATE holdfast_owners o SET state = news.state, error = nullif(cause, ''),
			since = CASE o.state WHEN news.state THEN since ELSE now() END, lease = CASE WHEN pooled THEN now() + interval '30 s' END
		FROM me, (SELECT NOT $4::bool AS pooled, set_config('synchronous_commit', 'off', true), pg_try_advisory_xact_lock_shared($5) AS unlocked) session,
			LATERAL (SELECT name, coalesce($6::jsonb -> name ->> 'state', $2) AS state,
				coalesce(CASE WHEN $6 ? name THEN $6 -> name ->> 'cause' ELSE $3 END, '') AS cause FROM unnest(me.names) name) news
		WHERE unlocked AND (o.cluster, o.job, o.name) = (me.cluster, me.job, news.name) AND `+inCharge+`
			AND ((o.state, coalesce(error, '')) <> (news.state, cause)
			OR CASE WHEN pooled THEN coalesce(lease < now() + interval '15 s', true) ELSE lease IS NOT NULL END)`,
		state, cause, fmt.Sprint(r.db.IsDirect), fmt.Sprint(int64(registryLock)), pgquery.JSON(views))
}

// Blockers returns the server's processes whose locks keep the commit of a sink waiting.
func (r *Registry) Blockers(ctx context.Context, sinkID string) ([]string, error) {
	return r.list(ctx, "SELECT DISTINCT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity WHERE application_name = $2 ORDER BY 1", pgsession.ApplicationName(sinkID))
}

// LockHolders returns, for each of some tables with quoted names, the other programs' processes whose locks may keep a commit from it.
func (r *Registry) LockHolders(ctx context.Context, tables []string) (map[string]string, error) {
	if len(tables) == 0 {
		return nil, nil
	}
	return pgquery.Value[map[string]string](ctx, r.get, `SELECT json_object_agg(name, pids) FROM (
		SELECT name, string_agg(DISTINCT pid::text, ', ') AS pids
		FROM json_array_elements_text($2) name JOIN pg_locks ON relation = to_regclass(name) LEFT JOIN pg_stat_activity USING (pid)
		WHERE mode NOT IN ('AccessShareLock', 'ShareUpdateExclusiveLock') AND datid = database AND datname = current_database()
			AND application_name NOT LIKE 'holdfast%' GROUP BY name) locked`, pgquery.JSON(tables))
}
