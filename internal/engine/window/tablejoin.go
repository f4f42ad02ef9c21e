package window

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// NewTableJoin returns the function of a join with the newest row of a table or, with asOf, with the row at the time of each value.
// value returns the value of a row, or nil if the row deletes its key. merge, if not nil, combines a value with the one that it replaces.
func NewTableJoin[K, L, ROW, R, OUT any](asOf bool, value func(ROW) *R, merge func(former, update R) (R, error), join Pairing[L, R, OUT]) Joiner[K, L, ROW, OUT] {
	if asOf {
		return &tableJoinAsOf[K, L, ROW, R, OUT]{join: join, value: value, merge: merge}
	}
	return &tableJoin[K, L, ROW, R, OUT]{join: join, value: value, merge: merge}
}

// tableJoin joins each value with the newest row of its key. In each attempt, values wait until the table is read.
type tableJoin[K, L, ROW, R, OUT any] struct {
	join    Pairing[L, R, OUT]
	value   func(ROW) *R
	merge   func(former, update R) (R, error)
	op      *chain.Operator
	time    *chain.TimerService
	waiting *timeline[L]
	row     *state.Map[bool, R]
}

func (j *tableJoin[K, L, ROW, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN, LeftOuter: j.join.LeftOuter}
}

// Open declares the states.
func (j *tableJoin[K, L, ROW, R, OUT]) Open(op *chain.Operator) (err error) {
	j.op, j.time = op, op.Timers()
	j.op.BuiltIn, j.op.WaitsForTable = true, true
	if j.waiting, err = timelineOf[L](op, LeftState); err == nil {
		j.row, err = state.NewMap[bool](op, state.Spec[R]{Name: RightState}) // with one entry: a row may be of any type
	}
	return err
}

func (j *tableJoin[K, L, ROW, R, OUT]) TakeLeft(v L, out *chain.Collector[OUT]) error {
	if j.op.Time.WaitsForTable {
		var first uint64
		if j.op.Task.IsRevision() {
			first = revisedValues
		}
		if _, err := j.waiting.appendFrom(j.time.Timestamp(), first, v); err != nil {
			return err
		}
		return j.time.RegisterEventTimeTimer(slot.Earliest)
	}
	row, err := j.newestRow()
	if err != nil || row == nil && !j.join.LeftOuter {
		return err
	}
	return j.join.put(v, row, out) // the record has only this pair, so it fails as a record
}

func (j *tableJoin[K, L, ROW, R, OUT]) TakeRight(r ROW, _ *chain.Collector[OUT]) error {
	v, err := merged(j.value(r), j.merge, j.newestRow)
	switch {
	case err != nil:
		return err
	case v == nil:
		return j.row.Remove(true)
	}
	return j.row.Put(true, *v)
}

// merged returns the row of a key after an update, which is nil for a deletion. It reads the former row only if it needs that.
func merged[R any](update *R, merge func(former, update R) (R, error), read func() (*R, error)) (*R, error) {
	if update == nil || merge == nil {
		return update, nil
	}
	former, err := read()
	if err != nil || former == nil {
		return update, err
	}
	row, err := merge(*former, *update)
	return &row, err
}

// newestRow returns that of the current key, nil if it has none.
func (j *tableJoin[K, L, ROW, R, OUT]) newestRow() (*R, error) {
	row, found, err := j.row.Get(true)
	if err != nil || !found {
		return nil, err
	}
	return &row, nil
}

// OnTimer is called when the table is read. Values that follow from a revision get a timer of their own, which marks what it emits.
func (j *tableJoin[K, L, ROW, R, OUT]) OnTimer(timer chain.Timer, _ K, out *chain.Collector[OUT]) error {
	waiting, err := j.waiting.between(chain.BeginOfTime, chain.EndOfTime)
	if err != nil {
		return err
	}
	revisions := timer.Name == revisionTimers
	if t := j.op.Task; revisions {
		t.Revising[t.Record] = true
	}
	for _, w := range waiting {
		switch revised := w.n >= revisedValues; {
		case revised == revisions:
			err = j.release(w, out)
		case revised:
			err = j.time.Named(revisionTimers).RegisterEventTimeTimer(slot.Earliest)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// release joins a value that has waited.
func (j *tableJoin[K, L, ROW, R, OUT]) release(w timed[L], out *chain.Collector[OUT]) error {
	if err := j.waiting.remove(w.at, w.n); err != nil {
		return err
	}
	row, err := j.newestRow()
	if err != nil || row == nil && !j.join.LeftOuter {
		return err
	}
	return j.join.emit(j.op, w.v, row, w.at, nil, out)
}

// tableJoinAsOf joins each value with the row that its key had at the time of the value, once no older row can come.
type tableJoinAsOf[K, L, ROW, R, OUT any] struct {
	join    Pairing[L, R, OUT]
	value   func(ROW) *R
	merge   func(former, update R) (R, error)
	op      *chain.Operator
	time    *chain.TimerService
	waiting *timeline[L]
	// rows are versions: a list of one row, or of none where the key was deleted.
	rows *timeline[[]R]
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF, LeftOuter: j.join.LeftOuter}
}

// Open declares the states.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) Open(op *chain.Operator) (err error) {
	j.op, j.time = op, op.Timers()
	j.op.BuiltIn = true
	if j.waiting, err = timelineOf[L](op, LeftState); err == nil {
		j.rows, err = timelineOf[[]R](op, RightState)
	}
	return err
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) TakeLeft(v L, _ *chain.Collector[OUT]) error {
	at, reached := j.time.Timestamp(), j.time.CurrentWatermark()
	if at <= j.time.DataTime() || j.op.Task.IsRevision() {
		chain.Late(j.op, "", LeftState, v) // the row of its time may be gone
		return nil
	}
	if _, err := j.waiting.append(at, v); err != nil {
		return err
	}
	if at > reached {
		return j.time.RegisterEventTimeTimer(at)
	}
	// The row of its time may be in the same backlog, so it waits for whichever time moves first.
	j.op.NoticeBehindWatermark("results are not taken back if the row of their time comes later")
	return errors.Join(j.time.Set(slot.DataTime, at, true), j.time.RegisterEventTimeTimer(reached+1))
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) TakeRight(r ROW, _ *chain.Collector[OUT]) error {
	if j.op.Task.IsRevision() {
		chain.Late(j.op, "", RightState, r)
		return nil
	}
	at, version := j.time.Timestamp(), []R{}
	v, err := merged(j.value(r), j.merge, func() (*R, error) { return j.rowAt(at) })
	if err != nil {
		return err
	}
	if v != nil {
		version = append(version, *v)
	}
	if err := j.rows.put(at, 0, version); err != nil {
		return err
	}
	return j.time.RegisterEventTimeTimer(at) // to give up the one before
}

// rowAt returns the row that the current key had at a time, or nil.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) rowAt(at int64) (*R, error) {
	_, places, err := j.rows.places(chain.BeginOfTime, at)
	if err != nil || len(places) == 0 {
		return nil, err
	}
	version, _, err := j.rows.get(places[len(places)-1])
	if err != nil || len(version.v) == 0 {
		return nil, err
	}
	return &version.v[0], nil
}

// OnTimer handles a timer of the current key.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) OnTimer(timer chain.Timer, _ K, out *chain.Collector[OUT]) error {
	waiting, err := j.waiting.take(chain.BeginOfTime, timer.Timestamp)
	if err != nil {
		return err
	}
	versions, err := j.rows.between(chain.BeginOfTime, timer.Timestamp)
	if err != nil {
		return err
	}
	next := 0
	for _, w := range waiting {
		for next < len(versions) && versions[next].at <= w.at {
			next++
		}
		var row *R
		if next > 0 && len(versions[next-1].v) > 0 {
			row = &versions[next-1].v[0]
		}
		if row == nil && !j.join.LeftOuter {
			continue
		}
		if err := j.join.emit(j.op, w.v, row, w.at, nil, out); err != nil {
			return err
		}
	}
	expired := len(versions)
	for expired > 0 && versions[expired-1].at > j.time.DataTime() {
		expired--
	}
	if last := len(versions) - 1; expired <= last && (last > 0 || len(versions[last].v) == 0) {
		if err := j.time.Set(slot.DataTime, versions[last].at, true); err != nil {
			return err
		}
	}
	return j.giveUp(versions[:expired])
}

// giveUp keeps only the newest of some versions, and not even that if it is a deletion.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) giveUp(versions []timed[[]R]) error {
	for i, v := range versions {
		if i < len(versions)-1 || len(v.v) == 0 {
			if err := j.rows.remove(v.at, v.n); err != nil {
				return err
			}
		}
	}
	return nil
}
