package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgdeclare"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// independentLockWait is how long one view may keep the others waiting for a lock. It is below the default deadlock_timeout, so the server
// never ends a deadlock by failing a migration.
const independentLockWait = "'100ms'"

// buildCommit writes the releases of a gate whose results have builds. Each has its own token and position, and may be left out.
type buildCommit struct {
	to  *target
	out *publish.Output
	// `builds` is indexed by result.
	builds []*build
	// `position` is that of the first source in the last release.
	positions positions
	position  string
	// `stored` has the rows of holdfast_progress by build.
	stored map[string]Progress
	// `culprit` is the build that is being written, or nil.
	culprit *build
	// `changed` counts the builds whose rows in holdfast_progress have changed, and `described` those of which the output speaks.
	changed, described int
}

// build is the part of a commit that concerns one result.
type build struct {
	*planv1.Build
	result *result
	// `from` is the token that the output continues. It is empty if the commit has nothing to say about the build.
	from string
	// `next` is the build's row after the commit, apart from the position.
	next Progress
	// The build's last release in the output has the position `reached`, and `own` is set if that is not the job's.
	reached string
	own     bool
	// `cleared` is set once the commit has written a first release.
	hasRows, hasBacklog, cleared bool
	// hasDiverged is set if the table has another token than the output continues, and isDoubted if it may have other rows.
	hasDiverged, isDoubted bool
	// isAnnounced is set if users may ask for the build's position before its first release.
	isAnnounced bool
}

func writeBuilds(ctx context.Context, to *target, out *publish.Output) error {
	c := &buildCommit{to: to, out: out, positions: positions{bySource: map[string]string{}}}
	for i, r := range to.gate.Results {
		b := &build{Build: r.Build, result: to.results[i]}
		b.next = Progress{Build: b.Id, Name: cmp.Or(b.Declaration.GetId(), b.result.planned)}
		c.builds = append(c.builds, b)
	}
	for _, step := range []func(*buildCommit, context.Context) error{
		(*buildCommit).summarize, to.mode.begin, (*buildCommit).checkTokens, to.mode.writeRows, (*buildCommit).storeBacklogs,
		(*buildCommit).withholdValues, (*buildCommit).storeProgress, to.mode.end,
	} {
		if err := step(c, ctx); err != nil {
			return err
		}
	}
	return nil
}

// summarize reads the output once, for all but its rows.
func (c *buildCommit) summarize(ctx context.Context) error {
	var released []*build
	previous := tuple.Op(0)
	return eachRecord(ctx, c.out, len(c.builds), func(r *tuple.Record) error {
		switch b := c.builds[r.Table]; {
		case r.Op == tuple.Progress && len(r.Old) == 2 && len(r.New) == 1:
			if b.take(r) {
				released = append(released, b)
			}
		case r.Op == tuple.Open:
			c.positions.note(r)
			if previous != tuple.Open {
				c.position = r.Text
			}
			for _, b := range released {
				b.reached = c.position
			}
			released = nil
		case r.Op == tuple.Clear:
			b.hasRows = true
			c.endPredecessors(b)
		default:
			b.hasRows = true
		}
		previous = r.Op
		return nil
	})
}

// take takes a record of the kind Progress, and reports whether the build has reached the job's position.
func (b *build) take(r *tuple.Record) bool {
	b.from = cmp.Or(b.from, string(r.Old[0].Text))
	b.next.Token = string(r.Old[1].Text)
	b.next.Hold = cause.Storable(r.Text)
	if r.Text != "" {
		return false
	}
	b.reached = string(r.New[0].Text)
	b.own = b.reached != ""
	return !b.own
}

// endPredecessors leaves out the builds whose rows a first release replaces.
func (c *buildCommit) endPredecessors(b *build) {
	for _, earlier := range slices.Backward(c.builds) {
		if earlier.Id == b.Replaces {
			earlier.from = ""
			b = earlier
		}
	}
}

func (c *buildCommit) checkTokens(ctx context.Context) (err error) {
	c.stored, err = readProgress(ctx, c.to.DB, c.to.gate.Series)
	for _, b := range c.builds {
		stored, known := c.stored[b.Id]
		b.next.Problem = stored.Problem
		b.hasBacklog = stored.Locked
		follows := b.from == cmp.Or(stored.Token, noRelease) || !known && b.Inherited || !b.result.owned
		b.hasDiverged = b.from != "" && !follows && stored.Problem == ""
	}
	return err
}

// lostRows is the problem of a build whose table has other rows than the build has written.
var lostRows = cause.Cause{Kind: cause.LostRows}.Encode()

func (b *build) isWritable() bool {
	return b.from != "" && b.next.Token != noRelease && b.next.Problem == "" && !b.next.Locked
}

// writeTogether writes all views, or none.
func (c *buildCommit) writeTogether(ctx context.Context) error {
	if b := lists.Find(c.builds, func(b *build) bool { return b.hasDiverged }); b != nil {
		return b.result.divergence()
	}
	return c.to.mode.writeTables(c, ctx)
}

// writeIndependently writes all views. If one fails, it starts again without that view.
func (c *buildCommit) writeIndependently(ctx context.Context) error {
	for _, b := range c.builds {
		b.isAnnounced = true
		if b.hasDiverged {
			b.next.Problem = lostRows
		}
	}
	db := c.to.DB
	db.LockTimeout = independentLockWait
	if err := db.Exec(ctx, "SET LOCAL lock_timeout = "+independentLockWait+"; SAVEPOINT builds"); err != nil {
		return err
	}
	for {
		c.culprit = nil
		err := c.to.mode.writeTables(c, ctx)
		if err == nil {
			break
		}
		if c.culprit == nil || db.PG.IsClosed() || !c.culprit.setAside(err) {
			return err
		}
		if err := db.Exec(ctx, "ROLLBACK TO builds"); err != nil {
			return err
		}
	}
	for _, b := range c.buildsWhere(func(b *build) bool { return b.isDoubted }) {
		b.next.Problem = lostRows
	}
	return db.Exec(ctx, "RELEASE builds; SET LOCAL lock_timeout = DEFAULT")
}

// setAside notes an error in the build's row, and reports whether the error concerns only that build.
func (b *build) setAside(err error) bool {
	problem, isProblem := errors.AsType[*publish.Problem](err)
	server, fromServer := errors.AsType[*pgconn.PgError](err)
	switch {
	case pgquery.HasCode(err, pgquery.LockNotAvailable, "40P01") || isProblem && problem.Transient:
		b.next.Locked = true
	case errors.Is(err, pgdeclare.ErrDiverged) || isProblem && problem.Metadata[Diverged] != "":
		b.next.Problem = lostRows
	case fromServer:
		b.next.Problem = cause.Cause{
			Kind: cause.Rejected, Detail: fmt.Sprintf("the table rejects the result: %.500s", server.Message), Remedy: "correct the data, or change the table",
		}.Encode()
	case isProblem:
		b.next.Problem = cause.Of(cause.Rejected, problem.Message).Encode()
	default:
		return false
	}
	return true
}

// lockedQuery lists the places in a JSON array of the tables that a writer would have to wait for. Each is a name or an OID.
const lockedQuery = `SELECT place - 1 FROM json_array_elements_text($1) WITH ORDINALITY given (name, place)
WHERE CASE WHEN name ~ '^[0-9]+$' THEN name::oid ELSE to_regclass(name)::oid END IN (SELECT relation FROM pg_locks
	WHERE mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') AND locktype = 'relation'
	AND pid IS DISTINCT FROM pg_backend_pid() AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`

// findLocked saves the wait for each table that is locked as a whole, once one view has had to wait.
func (c *buildCommit) findLocked(ctx context.Context, builds []*build, tables []string) error {
	if len(builds) == 0 || !slices.ContainsFunc(c.builds, func(b *build) bool { return b.hasBacklog || b.next.Locked }) {
		return nil
	}
	found := c.to.DB.Query(ctx, lockedQuery, pgquery.JSON(tables))
	for _, row := range found.Rows {
		i, err := strconv.Atoi(string(row[0]))
		if err != nil {
			return err
		}
		builds[i].next.Locked = true
	}
	return found.Err
}

func (c *buildCommit) buildsWhere(keep func(*build) bool) []*build {
	return lists.Filter(c.builds, keep)
}

// recordsOf returns the backlogs and the output of some builds, with their places in that list as indexes.
func (c *buildCommit) recordsOf(builds []*build) recordSource {
	places := lists.Map(c.builds, func(b *build) int { return slices.Index(builds, b) })
	return func(ctx context.Context, use func(*tuple.Record) error) error {
		pass := func(place int, r *tuple.Record) error {
			if r.Op == tuple.Open {
				return use(r)
			}
			if place < 0 || r.Op == tuple.Progress || !builds[place].isWritable() {
				return nil
			}
			r.Table = place
			builds[place].cleared = builds[place].cleared || r.Op == tuple.Clear
			return use(r)
		}
		for place, b := range builds {
			if err := c.readBacklog(ctx, b, func(r *tuple.Record) error { return pass(place, r) }); err != nil {
				return err
			}
		}
		return eachRecord(ctx, c.out, len(c.builds), func(r *tuple.Record) error { return pass(places[r.Table], r) })
	}
}
