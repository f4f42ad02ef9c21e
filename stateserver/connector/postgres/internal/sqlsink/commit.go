package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// mostReleases limits the checkpoints in a commit of a SQL job. A row that a transaction updates again and again gets slower each time.
const mostReleases = 128

// noRelease is the token that precedes the first release of a job.
const noRelease = "0"

// resultSettings makes the server read the text of tuples, whatever the defaults of the database are.
const resultSettings = "SET LOCAL lock_timeout = DEFAULT; SET LOCAL jit = off; SET LOCAL DateStyle = 'ISO, YMD'; SET LOCAL IntervalStyle = postgres; " +
	"SET LOCAL array_nulls = on; SET LOCAL xmloption = content; SET CONSTRAINTS ALL DEFERRED"

var (
	errMisfitRecord = publish.Problemf("a record does not fit the job's plan; submit the query again with `holdfast sql --rebuild`")
	// errNeedsOrder means that two keys of a release may be the same row of the table.
	errNeedsOrder = errors.New("the deletes of a release must come first")
)

// sqlCommit writes the releases of a SQL job in the transaction of one commit (rule K24).
// The marker is in that transaction, so each release is written once.
type sqlCommit struct {
	to      *target
	out     *publish.Output
	records recordSource
	// follow checks the tokens of a release, and storeTokens records those that the tables then have.
	follow      func(c *sqlCommit, pair []tuple.Field) error
	storeTokens func(*sqlCommit, context.Context) error
	// `writers` is indexed by result. An element is nil until that result has a record.
	writers []*resultWriter
	// `replacements` has the views whose writers fill a staging table, by result.
	replacements map[int]*replacement
	seals        *sealing
	// `views` maps the planned name of each view to its row in holdfast_views, and is nil for a job without views. `token` identifies the
	// last release that the commit has read.
	views     map[string]viewRow
	token     string
	positions positions
	// `waiting` estimates the bytes in the writers, which are flushed at `room`.
	waiting, room int
	// deletesFirst is set if all deletes of a release precede its other rows.
	deletesFirst bool
	// `locks` is set once the commit keeps readers out of a table. `lastly` has statements for the end of the commit.
	locks  bool
	lastly string
}

// A recordSource passes records on in order, as often as it is called.
type recordSource func(context.Context, func(*tuple.Record) error) error

// eachRecord calls `use` with every record of a gate's output, even a discarded one.
func eachRecord(ctx context.Context, out *publish.Output, results int, use func(*tuple.Record) error) error {
	var r tuple.Record
	return out.Batches(ctx, results, func(b publish.Batch) error {
		b.Discarded = nil
		for row := range b.Rows {
			if r.Decode(row.Value) != nil || r.Table >= results {
				return errMisfitRecord
			}
			if err := use(&r); err != nil {
				return err
			}
		}
		return ctx.Err()
	})
}

// writeFirstPlan writes the results of a gate without builds, which have one token in common.
func writeFirstPlan(ctx context.Context, to *target, out *publish.Output) error {
	records := func(ctx context.Context, use func(*tuple.Record) error) error {
		return eachRecord(ctx, out, len(to.results), use)
	}
	c, err := writeTables(ctx, sqlCommit{to: to, out: out, records: records, follow: (*sqlCommit).followChain, storeTokens: (*sqlCommit).storeChain})
	if err != nil {
		return err
	}
	hasRows := slices.ContainsFunc(c.writers, func(w *resultWriter) bool { return w != nil })
	to.pace.wrote(hasRows, len(c.positions.bySource))
	return c.positions.write(ctx, to)
}

// writeTables writes the records as they come. If that order fails where another one may succeed, it tries again with the deletes first.
func writeTables(ctx context.Context, c sqlCommit) (_ *sqlCommit, err error) {
	if slices.ContainsFunc(c.to.results, func(r *result) bool { return r.owned }) {
		if c.views, err = c.to.lockViews(ctx); err != nil {
			return nil, err
		}
	}
	if c.seals, err = c.to.checkSeals(ctx); err == nil {
		err = c.to.DB.Exec(ctx, "SAVEPOINT results")
	}
	if err != nil {
		return nil, err
	}
	first := c
	first.views = maps.Clone(c.views)
	if err = first.write(ctx); !errors.Is(err, errNeedsOrder) && !pgquery.HasCode(err, "23505", "23P01", "23503") {
		return &first, err
	}
	if err := c.to.DB.Exec(ctx, "ROLLBACK TO results"); err != nil {
		return nil, err
	}
	c.deletesFirst = true
	return &c, c.write(ctx)
}

func (c *sqlCommit) write(ctx context.Context) error {
	c.writers = make([]*resultWriter, len(c.to.results))
	c.positions = positions{bySource: map[string]string{}}
	c.room = c.out.Room(pgsession.ChunkCopies*pgsession.ChunkBytes) / pgsession.ChunkCopies
	c.replacements = map[int]*replacement{}
	var err error
	if c.deletesFirst {
		err = c.writeInOrder(ctx)
	} else {
		_, err = c.each(ctx, func(r *tuple.Record, _ int) error { return c.take(ctx, r) })
	}
	if err == nil {
		err = c.flush(ctx)
	}
	if err == nil && c.views != nil {
		err = c.storeTokens(c, ctx)
	}
	if err != nil {
		return err
	}
	if err := c.to.DB.Exec(ctx, "SET CONSTRAINTS ALL IMMEDIATE"+c.lastly+"; RELEASE results"); err != nil {
		return c.to.database.Blame("a deferred constraint", err)
	}
	for i, w := range c.writers {
		if w != nil {
			c.seals.doubts[i] = cmp.Or(c.seals.doubts[i], w.doubt)
		}
	}
	return c.seals.finish(ctx)
}

// storeChain records the release that the tables of the job's views now have.
func (c *sqlCommit) storeChain(ctx context.Context) error {
	tokens := map[string]string{}
	for _, r := range c.to.results {
		tokens[r.planned] = c.token
	}
	return c.to.storeTokens(ctx, tokens)
}

// followChain checks that a release continues the one that each view has, since its changes fit no other rows. `pair` has the tokens of
// the previous release and of this one.
func (c *sqlCommit) followChain(pair []tuple.Field) error {
	if len(pair) != 2 {
		return errMisfitRecord
	}
	if string(pair[1].Text) == c.token { // a release has an Open for each source, and one without rows keeps the token
		return nil
	}
	c.token = string(pair[1].Text)
	if string(pair[0].Text) == noRelease {
		for i := range c.to.results {
			c.seals.renew(i)
		}
	}
	for _, r := range c.to.results {
		switch stored := c.views[r.planned]; {
		case !r.owned:
		case !stored.exists:
			return r.lostProblem()
		case stored.token != string(pair[0].Text):
			return r.divergence()
		default:
			c.views[r.planned] = viewRow{token: c.token, exists: true}
		}
	}
	return nil
}

func (r *result) divergence() error {
	return divergence("%s does not hold the result that this job last wrote: the job or the database has gone back to an older state, "+
		"or another job of the same name has rebuilt the table; run `holdfast sql --rebuild`", r.name)
}

func (r *result) lostProblem() error {
	return publish.Problemf("the table that Holdfast created as %s was dropped; run the job's `holdfast sql` command again to create the dropped table, "+
		"or end the job with `holdfast sql --remove`", r.name)
}

// `each` calls f with every record, and with the number of its release. It returns the last of those numbers.
func (c *sqlCommit) each(ctx context.Context, f func(r *tuple.Record, release int) error) (release int, _ error) {
	wasOpen := false
	err := c.records(ctx, func(r *tuple.Record) error {
		if wasOpen && r.Op != tuple.Open {
			release++
		}
		wasOpen = r.Op == tuple.Open
		return f(r, release)
	})
	return release, err
}

// writeInOrder reads the output once more for each release. A pass writes the rows of one release, and then the deletes of the next one. In a
// view it also deletes the rows that change, so that two rows can exchange the values of a user's unique index.
func (c *sqlCommit) writeInOrder(ctx context.Context) (err error) {
	for pass, last := -1, 0; pass <= last && err == nil; pass++ {
		last, err = c.each(ctx, func(r *tuple.Record, release int) error {
			switch isEarly := r.Op == tuple.Delete || r.Op == tuple.Reshape; {
			case release == pass && !isEarly, release == pass+1 && isEarly:
				return c.take(ctx, r)
			case release == pass+1 && r.Op == tuple.Upsert && c.to.results[r.Table].owned:
				return c.deleteEarly(ctx, r)
			}
			return nil
		})
	}
	return err
}

func (c *sqlCommit) deleteEarly(ctx context.Context, r *tuple.Record) error {
	if w, err := c.writerOf(ctx, r.Table); err != nil || !w.mayDeleteEarly() {
		return err
	}
	return c.add(ctx, r.Table, tuple.Delete, r.New)
}

func (c *sqlCommit) take(ctx context.Context, r *tuple.Record) error {
	switch r.Op {
	case tuple.Insert, tuple.Upsert:
		return c.add(ctx, r.Table, r.Op, r.New)
	case tuple.Delete:
		return c.add(ctx, r.Table, r.Op, r.Old)
	case tuple.Clear:
		return c.clear(ctx, r.Table)
	case tuple.Reshape:
		return c.amendView(ctx, r)
	case tuple.Open:
		return c.endRelease(ctx, r)
	}
	return nil
}

func (c *sqlCommit) writerOf(ctx context.Context, index int) (_ *resultWriter, err error) {
	c.to.writing = c.to.results[index]
	if r := c.to.writing; c.writers[index] == nil {
		if r.owned && !c.views[r.planned].exists {
			return nil, r.lostProblem()
		}
		c.writers[index], err = c.to.newResultWriter(ctx, r, c.seals.found[index])
	}
	return c.writers[index], err
}

func (c *sqlCommit) add(ctx context.Context, index int, op tuple.Op, fields []tuple.Field) error {
	w, err := c.writerOf(ctx, index)
	if err != nil {
		return err
	}
	before := w.batch.Size()
	isRenamed, err := w.add(op, fields)
	if isRenamed && op == tuple.Delete && w.result.owned && len(w.found.Cascades) > 0 { // the row may come back with its new label
		return divergence("a label in the key of %s was renamed; run `holdfast sql --rebuild`", w.result.name)
	}
	if isRenamed && !c.deletesFirst {
		return errNeedsOrder
	}
	c.waiting += w.batch.Size() - before
	if err != nil || c.waiting < c.room {
		return err
	}
	return c.flush(ctx)
}

func (c *sqlCommit) clear(ctx context.Context, index int) error {
	r := c.to.results[index]
	if !r.owned {
		return errMisfitRecord
	}
	c.to.writing = r
	c.seals.renew(index)
	hasRows, err := c.prepareView(ctx, r)
	if err != nil {
		return err
	}
	w, err := c.to.newResultWriter(ctx, r, c.seals.found[index])
	if err == nil && hasRows {
		c.replacements[index], w, err = stage(ctx, w)
	}
	if err != nil {
		return err
	}
	w.fresh = true
	c.writers[index] = w
	c.views[r.planned] = viewRow{token: noRelease, exists: true}
	c.positions.areNew = true
	return c.to.claim(ctx, r)
}

func (c *sqlCommit) endRelease(ctx context.Context, r *tuple.Record) error {
	if err := c.follow(c, r.Old); err != nil {
		return err
	}
	c.positions.note(r)
	folds := !c.deletesFirst
	for _, w := range c.writers {
		if w != nil {
			folds = folds && w.foldsReleases()
			w.fresh = false
		}
	}
	if folds {
		return nil
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	return c.replace(ctx)
}

// replace applies the staged results to their views, in the order of `flush`.
func (c *sqlCommit) replace(ctx context.Context) error {
	staged := slices.Sorted(maps.Keys(c.replacements))
	for _, i := range slices.Backward(staged) {
		c.to.writing = c.to.results[i]
		if err := c.replacements[i].deleteRows(ctx, c.deletesFirst); err != nil {
			return err
		}
	}
	for _, i := range staged {
		c.to.writing = c.to.results[i]
		if err := c.replacements[i].writeRows(ctx); err != nil {
			return err
		}
		c.writers[i] = c.replacements[i].resultWriter
	}
	clear(c.replacements)
	return nil
}

// flush writes all rows that wait. It deletes in the reverse order of the results, so a table may have a foreign key to an earlier one.
func (c *sqlCommit) flush(ctx context.Context) error {
	c.waiting = 0
	used := lists.Filter(c.writers, func(w *resultWriter) bool { return w != nil })
	for _, w := range slices.Backward(used) {
		c.to.writing = w.result
		if err := w.flushDeletes(ctx); err != nil {
			return err
		}
	}
	for _, w := range used {
		c.to.writing = w.result
		if err := w.batch.WriteRows(ctx); err != nil {
			return err
		}
	}
	return nil
}
