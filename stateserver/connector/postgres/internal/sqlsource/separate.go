package sqlsource

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/clients/go/source"
	sqltuple "github.com/holdfast-io/holdfast/internal/sql/tuple"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgrecompute"
)

// A separate source gives each relation a status of its own, so that one table does not hold the readers of the others.

// ofRelation is an error that concerns only one relation.
type ofRelation struct {
	error
	plan *planned
}

func (e ofRelation) Unwrap() error { return e.error }

// blame names the relation in an error that would stop the job. The error may be nil.
func (p *planned) blame(err error) error {
	if _, ok := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err); ok {
		err = p.tooWide()
	}
	if err == nil || !capture.StopsJob(err) {
		return err
	}
	return ofRelation{err, p}
}

// culpritOf returns the only relation that an error concerns, or nil.
func culpritOf(err error) *planned {
	if e, ok := errors.AsType[ofRelation](err); ok {
		return e.plan
	}
	if e, ok := errors.AsType[*capture.Obstacle](err); ok && e.Table != nil {
		return planOf(e.Table)
	}
	return nil
}

// giveUp stops following a relation, and holds its readers until they are planned again. It reports whether the job allows that.
func (r *consumer) giveUp(p *planned, err error) bool {
	why := r.rules.hold(err)
	if !why.IsSet() {
		return false
	}
	why.Table = p.plainName()
	r.outdated[p.index] = why.Encode()
	r.TableKeys = slices.DeleteFunc(slices.Clone(r.TableKeys), func(key string) bool { return r.rules.plans[key] == p })
	r.Disconnect()
	return true
}

// readingHold says why the rows of a table are incomplete, or returns "".
func (r *consumer) readingHold(t *capture.Followed) string {
	switch {
	case t.Reading == nil:
		return r.removalHold(t)
	case t.Lock != nil:
		return lockHold(t.Lock.Table, t.Lock.Process)
	case r.Waits != "":
		return t.DescribeReading() + "; " + r.Waits
	}
	return t.DescribeReading()
}

// relationStatuses returns the status of each relation.
func (r *consumer) relationStatuses() []pgrecompute.Status {
	all := make([]pgrecompute.Status, len(r.emitted))
	for _, t := range r.Tables {
		if plan := planOf(t.Table); !plan.watched {
			all[plan.index].Hold = r.readingHold(t)
		}
	}
	r.recomputed.Describe(all, r.watchedHold)
	for i := range all {
		all[i].Hold = cmp.Or(r.outdated[i], r.unchecked[i], r.postponed.holds[i], all[i].Hold)
	}
	return all
}

// emitProgress emits the statuses of relations that have changed, and reports whether the batch had room for them all.
func (r *consumer) emitProgress(b *source.Batch, limit int) bool {
	for i, s := range r.relationStatuses() {
		if s == r.emitted[i] {
			continue
		}
		if b.Len() >= limit {
			return false
		}
		position := []sqltuple.Field{{Presence: sqltuple.Present, Text: []byte(s.Position)}}
		r.emitRecord(b, &sqltuple.Record{Op: sqltuple.Progress, Table: i, New: position, Text: strings.ToValidUTF8(s.Hold, "?")})
		r.emitted[i] = s
	}
	return true
}

// endSeparateBatch adds the records that must precede an Open, and reports whether they are complete.
func (r *consumer) endSeparateBatch(b *source.Batch, limit int, position string) bool {
	watched := sqltuple.Record{Op: sqltuple.Open, Text: position}
	if t := r.UnreadTable(); t != nil && planOf(t.Table).watched {
		watched = sqltuple.Record{Op: sqltuple.Held, Text: r.readingHold(t)}
	}
	r.recomputed.Note(&watched)
	return r.recomputed.IsSettled() && r.emitProgress(b, limit)
}

// emitRecomputed emits the differences that the database has computed.
func (r *consumer) emitRecomputed(b *source.Batch, limit int) error {
	records, err := r.recomputed.Take(limit - b.Len())
	for _, text := range records {
		r.Append(b, capture.Record{Text: text, End: len(text)})
	}
	r.Stored.Recomputed = r.recomputed.Positions()
	return err
}

// restFromChecks puts the periodic checks off while the log stands still, since the catalog cannot change then. One check
// follows the last movement. The job's own commits move the log at least once a minute.
func (r *consumer) restFromChecks() {
	if now := time.Now(); r.Stored.At.Next != r.restsAt {
		r.restsAt = r.Stored.At.Next
		r.restsSince = now
	} else if len(r.unchecked) == 0 && r.usesCheckedAt.After(r.restsSince) && r.NextCatalog.After(r.restsSince.Add(r.rules.restAfter)) {
		r.usesCheckedAt = now
		r.NextCatalog = now.Add(r.Catalog)
	}
}
