package holdfast

import (
	"errors"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// tableJoin joins each value with the newest row of its key. In each attempt, values wait until the table is read.
type tableJoin[K Key, L, R, OUT any] struct {
	join    JoinFunction[L, R, OUT]
	op      *operatorContext
	time    *TimerService
	waiting *timeline[L]
	row     *MapState[bool, R]
}

func (j *tableJoin[K, L, R, OUT]) definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN, LeftOuter: j.join.left}
}

// Open implements RichFunction.
func (j *tableJoin[K, L, R, OUT]) Open(ctx RuntimeContext) (err error) {
	j.op, j.time = ctx.operator(), ctx.TimerService()
	j.op.builtIn, j.op.waitsForTable = true, true
	if j.waiting, err = timelineOf[L](ctx, leftState); err == nil {
		j.row, err = GetMapState(ctx, MapStateDescriptor[bool, R]{Name: rightState}) // with one entry: a row may be of any type
	}
	return err
}

func (j *tableJoin[K, L, R, OUT]) takeLeft(v L, out *collector[OUT]) error {
	if j.op.time.WaitsForTable {
		var first uint64
		if j.op.task.isRevision() {
			first = revisedValues
		}
		if _, err := j.waiting.appendFrom(j.time.Timestamp(), first, v); err != nil {
			return err
		}
		return j.time.RegisterEventTimeTimer(slot.Earliest)
	}
	row, err := j.newestRow()
	if err != nil || row == nil && !j.join.left {
		return err
	}
	return j.join.put(v, row, out) // the record has only this pair, so it fails as a record
}

func (j *tableJoin[K, L, R, OUT]) takeRight(r TableRow[K, R], _ *collector[OUT]) error {
	if r.Value == nil {
		return j.row.Remove(true)
	}
	return j.row.Put(true, *r.Value)
}

// newestRow returns that of the key in hand, nil if it has none.
func (j *tableJoin[K, L, R, OUT]) newestRow() (*R, error) {
	row, found, err := j.row.Get(true)
	if err != nil || !found {
		return nil, err
	}
	return &row, nil
}

// OnTimer is called when the table is read. Values that follow from a revision get a timer of their own, which marks what it emits.
func (j *tableJoin[K, L, R, OUT]) OnTimer(timer Timer, _ K, out Collector[OUT]) error {
	waiting, err := j.waiting.between(beginOfTime, endOfTime)
	if err != nil {
		return err
	}
	revisions := timer.Name == revisionTimers
	if t := j.op.task; revisions {
		t.revising[t.record] = true
	}
	for _, w := range waiting {
		switch revised := w.n >= revisedValues; {
		case revised == revisions:
			err = j.release(w, out.(*collector[OUT]))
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
func (j *tableJoin[K, L, R, OUT]) release(w timed[L], out *collector[OUT]) error {
	if err := j.waiting.remove(w.at, w.n); err != nil {
		return err
	}
	row, err := j.newestRow()
	if err != nil || row == nil && !j.join.left {
		return err
	}
	return j.join.emit(j.op, w.v, row, w.at, nil, out)
}

// tableJoinAsOf joins each value with the row that its key had at the time of the value, once no older row can come.
type tableJoinAsOf[K Key, L, R, OUT any] struct {
	join    JoinFunction[L, R, OUT]
	op      *operatorContext
	time    *TimerService
	waiting *timeline[L]
	// rows are versions: a list of one row, or of none where the key was deleted.
	rows *timeline[[]R]
}

func (j *tableJoinAsOf[K, L, R, OUT]) definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF, LeftOuter: j.join.left}
}

// Open implements RichFunction.
func (j *tableJoinAsOf[K, L, R, OUT]) Open(ctx RuntimeContext) (err error) {
	j.op, j.time = ctx.operator(), ctx.TimerService()
	j.op.builtIn = true
	if j.waiting, err = timelineOf[L](ctx, leftState); err == nil {
		j.rows, err = timelineOf[[]R](ctx, rightState)
	}
	return err
}

func (j *tableJoinAsOf[K, L, R, OUT]) takeLeft(v L, _ *collector[OUT]) error {
	at, reached := j.time.Timestamp(), j.time.CurrentWatermark()
	if at <= j.time.dataTime() || j.op.task.isRevision() {
		j.op.countLate("") // the row of its time may be gone
		return nil
	}
	if _, err := j.waiting.append(at, v); err != nil {
		return err
	}
	if at > reached {
		return j.time.RegisterEventTimeTimer(at)
	}
	// The row of its time may be in the same backlog, so it waits for whichever time moves first.
	j.op.noticeBehindWatermark("results are not taken back if the row of their time comes later")
	return errors.Join(j.time.set(dataTime, at, true), j.time.RegisterEventTimeTimer(reached+1))
}

func (j *tableJoinAsOf[K, L, R, OUT]) takeRight(r TableRow[K, R], _ *collector[OUT]) error {
	if j.op.task.isRevision() {
		j.op.countLate("")
		return nil
	}
	at, version := j.time.Timestamp(), []R{}
	if r.Value != nil {
		version = append(version, *r.Value)
	}
	if err := j.rows.put(at, 0, version); err != nil {
		return err
	}
	return j.time.RegisterEventTimeTimer(at) // to give up the one before
}

// OnTimer implements TimerFunction.
func (j *tableJoinAsOf[K, L, R, OUT]) OnTimer(timer Timer, _ K, out Collector[OUT]) error {
	waiting, err := j.waiting.take(beginOfTime, timer.Timestamp)
	if err != nil {
		return err
	}
	versions, err := j.rows.between(beginOfTime, timer.Timestamp)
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
		if row == nil && !j.join.left {
			continue
		}
		if err := j.join.emit(j.op, w.v, row, w.at, nil, out.(*collector[OUT])); err != nil {
			return err
		}
	}
	expired := len(versions)
	for expired > 0 && versions[expired-1].at > j.time.dataTime() {
		expired--
	}
	if last := len(versions) - 1; expired <= last && (last > 0 || len(versions[last].v) == 0) {
		if err := j.time.set(dataTime, versions[last].at, true); err != nil {
			return err
		}
	}
	return j.giveUp(versions[:expired])
}

// giveUp keeps only the newest of some versions, and not even that if it is a deletion.
func (j *tableJoinAsOf[K, L, R, OUT]) giveUp(versions []timed[[]R]) error {
	for i, v := range versions {
		if i < len(versions)-1 || len(v.v) == 0 {
			if err := j.rows.remove(v.at, v.n); err != nil {
				return err
			}
		}
	}
	return nil
}
