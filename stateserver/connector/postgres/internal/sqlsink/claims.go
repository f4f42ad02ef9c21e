package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// RivalError refuses a job because another one is running in its place.
type RivalError struct{ Job, Name string }

func (e *RivalError) Error() string {
	return fmt.Sprintf("%s is maintained by the job %s, which is running on another cluster or in another `holdfast sql --local`; "+
		"use that one or end it first, or give a different script its own --name", e.Name, e.Job)
}

// isRival is the condition that the row `o` stands in the way of `me`. Jobs with different names may insert into one table.
const isRival = inCharge + ` AND (o.cluster, o.job) <> (me.cluster, me.job) AND (o.name = ANY (me.views) OR o.job = me.job AND o.name = ANY (me.names))`

// BeginClaim makes the job the owner of its tables, in a transaction that [Registry.Commit] ends. It returns a [*RivalError] while another
// owner runs. A job that is new must not even share its name with another, because they would share their rows in holdfast_positions.
func (r *Registry) BeginClaim(ctx context.Context, isNew bool) error {
	err := r.begin(ctx)
	if err == nil {
		err = r.install(r, ctx)
	}
	if err == nil {
		err = r.checkRivals(ctx, isNew)
	}
	if err == nil {
		err = r.claim(ctx)
	}
	if errors.Is(err, ErrNoRegistry) || errors.As(err, new(*RivalError)) {
		return errors.Join(err, r.db.Exec(ctx, "ROLLBACK"))
	}
	return r.database.Explain(err)
}

func (r *Registry) checkRivals(ctx context.Context, namesakes bool) error {
	var rival RivalError
	err := r.get(ctx, &rival, "SELECT o.job, o.name FROM me, "+allOwners+" WHERE ("+isRival+" OR $2 AND "+inCharge+
		" AND o.job = me.job AND o.cluster <> me.cluster) AND "+isAlive+" ORDER BY o.name LIMIT 1", fmt.Sprint(namesakes))
	if rival.Job != "" {
		return &rival
	}
	return err
}

// The lease of a claim lasts until the job's leader has connected.
var claimSteps = []string{
	"DELETE FROM holdfast_owners o USING me WHERE o.cluster = me.cluster AND " + isRival, // a cluster drops its own slots
	"UPDATE holdfast_owners o SET state = 'displaced', error = NULL, since = now() FROM me WHERE " + isRival,
	`DELETE FROM holdfast_owners o USING me WHERE state = 'released' AND o.name = ANY (me.names)
		OR state = 'displaced' AND ((o.cluster, o.job) = (me.cluster, me.job) OR since < now() - interval '30 days')`,
	`INSERT INTO holdfast_owners (cluster, job, name, login, slots, state, since, lease)
		SELECT cluster, job, unnest(names), session_user, slots, 'building', now(), clock_timestamp() + interval '5 s' FROM me
		ON CONFLICT (cluster, job, name) DO UPDATE SET login = excluded.login, slots = excluded.slots`,
}

func (r *Registry) claim(ctx context.Context) error {
	return lists.Each(claimSteps, func(step string) error { return r.change(ctx, step) })
}

// Commit ends a claim or a drop. It then drops the slots and publications of the earlier owners, and returns their names.
func (r *Registry) Commit(ctx context.Context) (dropped []string, err error) {
	if err := r.db.Exec(ctx, "COMMIT"); err != nil {
		return nil, r.database.Explain(err)
	}
	dropped, _ = r.dropAbandoned(ctx) // a job's leader tries again, and the command names the slots that stay
	return dropped, nil
}

// abandonedQuery lists the slots and publications of displaced jobs that no longer run. A copy of a database has the rows of the original,
// so slots of other databases never count.
const abandonedQuery = `SELECT DISTINCT slot FROM ` + allOwners + `, unnest(o.slots) slot WHERE o.state = 'displaced' AND slot ~ '^holdfast_.*_[0-9a-f]{12}$'
	AND (EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = slot AND database = current_database())
		OR EXISTS (SELECT FROM pg_publication WHERE starts_with(pubname, slot) AND pg_has_role(pubowner, 'USAGE')))
	AND NOT ` + isAlive

func (r *Registry) dropAbandoned(ctx context.Context) (dropped []string, _ error) {
	slots, err := r.list(ctx, abandonedQuery)
	for _, slot := range slots {
		if err := r.DropSlot(ctx, slot); err != nil {
			return dropped, err
		}
		dropped = append(dropped, slot)
	}
	return dropped, err
}

// DropSlot drops a source's slot in this database, unless it is in use, and then the source's publications.
func (r *Registry) DropSlot(ctx context.Context, slot string) error {
	err := r.change(ctx, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $2 AND database = current_database()", slot)
	if err != nil {
		return err
	}
	publications, err := r.list(ctx, "SELECT pubname FROM pg_publication WHERE starts_with(pubname, $2) AND pg_has_role(pubowner, 'USAGE')", slot)
	for _, name := range publications {
		err = errors.Join(err, r.db.Exec(ctx, "SET LOCAL lock_timeout = '2s'; DROP PUBLICATION IF EXISTS "+pgquery.Quote(name)))
	}
	return err
}

// dumpedQuery lists the sources of `serve` of which a dump of the schema has brought only the publications.
const dumpedQuery = `SELECT DISTINCT source FROM me, pg_publication, substring(pubname, '^holdfast_serve_.*_[0-9a-f]{12}') source
WHERE source <> ALL (me.slots) AND NOT EXISTS (SELECT FROM ` + allOwners + ` WHERE source = ANY (o.slots))
	AND NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = source AND database = current_database())`

// DropDumped drops those publications. Otherwise a committed dump would gain one from each developer.
func (r *Registry) DropDumped(ctx context.Context) error {
	sources, err := r.list(ctx, dumpedQuery)
	for _, source := range sources {
		err = errors.Join(err, r.DropSlot(ctx, source))
	}
	return err
}

// Stray is the slot or the publication of a job with the same name on another cluster.
type Stray struct {
	Name            string
	HasSlot, Active bool
}

// Strays finds slots and publications by their names, because older releases, jobs that only read, and dumps without rows leave no record.
func (r *Registry) Strays(ctx context.Context) ([]Stray, error) {
	strays, err := pgquery.Value[[]Stray](ctx, r.get, `SELECT json_agg(json_build_object('name', name, 'hasslot', active IS NOT NULL, 'active', active) ORDER BY name)
		FROM me, (SELECT slot_name AS name, active FROM pg_replication_slots WHERE database = current_database()) s
		FULL JOIN (SELECT pubname AS name FROM pg_publication) p USING (name)
		WHERE left(name, -12) = left(me.slots[1], -12) AND name ~ '_[0-9a-f]{12}$' AND name <> ALL (me.slots)`)
	return strays, r.database.Explain(err)
}

// Release records that the job has stopped writing a table for good, which makes it an ordinary table.
func (r *Registry) Release(ctx context.Context, planned string) error {
	why := fmt.Sprintf("the job %s no longer maintains it; submit a script that has it with --name %[1]s, or drop it", r.owner.Job)
	return r.giveUp(ctx, "UPDATE holdfast_owners o SET state = 'released', error = $3, since = now(), slots = '{}', lease = NULL FROM me", planned, why)
}

// Forget is like Release for a name that no table has any more.
func (r *Registry) Forget(ctx context.Context, planned string) error {
	return r.giveUp(ctx, "DELETE FROM holdfast_owners o USING me", planned)
}

func (r *Registry) giveUp(ctx context.Context, statement string, args ...string) error {
	switch err := r.install(r, ctx); { // a job with a bounded input has left only seals
	case errors.Is(err, ErrNoRegistry):
		return nil
	case err != nil:
		return r.database.Explain(err)
	}
	if err := r.begin(ctx); err != nil {
		return r.database.Explain(err)
	}
	err := r.change(ctx, ", given AS ("+statement+" WHERE (o.cluster, o.job, o.name) = (me.cluster, me.job, $2) AND o.state <> 'displaced')"+`
		DELETE FROM holdfast_targets t USING me WHERE (t.job, t.name) = (me.job, $2)
			AND NOT EXISTS (SELECT FROM holdfast_owners o WHERE o.name = $2 AND o.cluster <> me.cluster AND `+inCharge+")", args...)
	return r.database.Explain(cmp.Or(err, r.db.Exec(ctx, "COMMIT"))) // after an error, COMMIT rolls back
}
