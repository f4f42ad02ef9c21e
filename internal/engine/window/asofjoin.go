package window

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// tableJoinAsOf joins each value with the row that was current for the value's key at the value's timestamp, once the watermark has
// reached that time. If data time has not reached that time yet, the value stays in state with a flag, and is joined again if the
// matching row changes.
type tableJoinAsOf[K, L, ROW, R, OUT any] struct {
	join    Pairing[L, R, OUT]
	value   func(ROW) *R
	merge   func(former, update R) (R, error)
	op      *chain.Operator
	time    *chain.TimerService
	waiting *timeline[L]
	// `held` has the newest values that wait for the watermark. It is nil if they all wait in state.
	held *heldByTime[L]
	// `rows` holds the versions of the key's row. Each version is a list of one row, or an empty list if the key was deleted.
	// Provisional versions have a number above 0.
	rows      *timeline[[]R]
	decodeRow func(stored []byte) (rowVersion[R], error)
	found     rowVersion[R]
	inputs    *provisional.Inputs
	results   *provisional.Results
	out       *chain.Collector[OUT]
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	return j.join.definition(holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF)
}

// Open declares the states.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) Open(op *chain.Operator) (err error) {
	j.op, j.time, j.results = op, op.Timers(), provisional.OpenResults(op)
	if j.waiting, err = timelineOf[L](op, LeftState); err != nil {
		return err
	}
	if j.rows, err = timelineOf[[]R](op, RightState); err != nil {
		return err
	}
	j.decodeRow = j.decodeList
	if op.Values == nil {
		j.decodeRow = statecodec.Cached(statecodec.Codec[rowVersion[R]]{Name: "json", Decode: j.decodeList}, false).Decode
	}
	if j.inputs, err = provisional.OpenInputs(op); err != nil {
		return err
	}
	packs, err := openPacks(op)
	if err != nil {
		return err
	}
	unpackInto(packs, j.waiting, j.storeRestored)
	// Results with stamps go through state. A round of the simple mode could not fire their timers in order.
	if !j.inputs.Exist() && (op.Values == nil || !j.results.CanWithdraw()) {
		j.held = newHeldByTime(op, j.storeHeld, j.joinHeld)
	}
	if j.held != nil {
		j.held.packIn(packs, j.waiting, func() place { return j.held.lastReleased })
	}
	return nil
}

// `admit` classifies the current value, and withdraws its earlier versions.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) admit(at int64) (provisional.Admission, error) {
	j.results.Begin()
	a, err := j.inputs.Admit(at)
	if err != nil {
		return a, err
	}
	return a, j.takeBack(a.Replaced)
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) TakeLeft(v L, out *chain.Collector[OUT]) error {
	at, reached := j.time.Timestamp(), j.time.CurrentWatermark()
	if held, err := j.hold(at, &v, out); held || err != nil {
		return err
	}
	a, err := j.admit(at)
	if err != nil || a.Outdated {
		return err
	}
	if a.Late || at <= j.time.DataTime() {
		provisional.Late(j.op, "", LeftState, v) // the row for that time may already be discarded
		return nil
	}
	n, before, err := j.waiting.appendAfter(at, 0, v)
	if err == nil && a.Provisional {
		err = j.inputs.Keep(&a, storedAt(leftSide, n))
	}
	switch {
	case err != nil:
		return err
	case at > reached && before == at: // an earlier value has set the timer
		return nil
	case at > reached:
		return j.time.RegisterEventTimeTimer(at)
	case a.Provisional:
		return j.joinAtOnce(timed[L]{at, n, v}, out)
	}
	// The row for the value's time may be in the same backlog, so the value waits until the watermark or data time advances.
	timer := provisional.Timer{Kind: provisional.JoinTimer, Domain: slot.EventTime, Time: Later(reached, 1)}
	return errors.Join(j.time.Set(slot.DataTime, at, true), timer.About(at).Set(j.op))
}

// joinAtOnce joins a provisional value behind the watermark, and then withdraws the results of the value's earlier versions.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) joinAtOnce(w timed[L], out *chain.Collector[OUT]) error {
	if err := j.keepJoined(w); err != nil {
		return err
	}
	if err := j.emit(w, false, j.op.Task.Label().IsRevision(), out); err != nil {
		return err
	}
	return j.results.End()
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) TakeRight(r ROW, _ *chain.Collector[OUT]) error {
	if j.op.HasNullKey() {
		return nil
	}
	at, version := j.time.Timestamp(), []R{}
	a, err := j.admit(at)
	if err != nil || a.Outdated {
		return err
	}
	if a.Late {
		provisional.Late(j.op, "", RightState, r)
		return nil
	}
	v, err := merged(j.value(r), j.merge, func() (*R, error) { return j.rowAt(at) })
	if err != nil {
		return err
	}
	if v != nil {
		version = append(version, *v)
	}
	if at <= j.time.DataTime() {
		j.noticeLateRow(at)
	}
	var n uint64
	if a.Provisional {
		n = j.op.Runtime.NextNumber()
		err = j.inputs.Keep(&a, storedAt(rightSide, n))
	}
	if err = errors.Join(err, j.rows.put(at, n, version), j.rowChanged(at)); err != nil {
		return err
	}
	return errors.Join(j.time.RegisterEventTimeTimer(at), j.results.End()) // the timer discards the previous row
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) noticeLateRow(at int64) {
	const kind = "late-row"
	if j.op.Runtime.Noticed(j.op.UID, kind) {
		return
	}
	j.op.Runtime.Notice(j.op.UID, kind, fmt.Sprintf("a row of %s arrived after the results for values up to %s had become final. The values of its key since the row's time "+
		"were joined without it, and are not revised. To wait for such rows, raise the out-of-orderness of the table's source",
		slot.ShownTime(at), slot.ShownTime(j.time.DataTime())))
}

// rowChanged schedules a revision of the values that are joined with the row version at the given time.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) rowChanged(at int64) error {
	through := j.time.CurrentWatermark()
	if at > through {
		return nil
	}
	next, found, err := j.rows.first(at + 1)
	if err != nil {
		return err
	}
	if found {
		through = min(through, next-1)
	}
	return j.waiting.each(at, through, func(at int64, n uint64) error {
		if n&flagged == 0 {
			return nil
		}
		return provisional.Revise().About(at).Set(j.op)
	})
}

// takeBack removes withdrawn values and rows.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) takeBack(inputs []provisional.Input) (err error) {
	for _, in := range inputs {
		side, n := placeOf(in)
		if side == rightSide {
			err = errors.Join(j.rows.remove(in.Time, n), j.rowChanged(in.Time))
		} else {
			err = j.takeBackValue(in.Time, n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) takeBackValue(at int64, n uint64) error {
	joined, err := j.waiting.values.Contains(j.waiting.key(at, n|flagged))
	if err != nil {
		return err
	}
	if joined {
		j.results.Withdraw(valueOrigin(at, n), at)
	}
	return errors.Join(j.waiting.remove(at, n), j.waiting.remove(at, n|flagged))
}

func valueOrigin(at int64, n uint64) stamp.Place { return stamp.Place{at, int64(n &^ flagged)} }

// rowAt returns the row that the current key had at the given time, or nil. The row is valid until the next call.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) rowAt(at int64) (*R, error) {
	c, err := j.rows.newest(at)
	if err != nil || !c.Valid() {
		return nil, err
	}
	if j.found, err = j.decodeRow(c.Value()); err != nil || !j.found.Exists {
		return nil, err
	}
	return &j.found.Row, nil
}

// rowVersion is a decoded version of a row. It is cheaper to copy than the list in which it is stored.
type rowVersion[R any] struct {
	Row    R
	Exists bool
}

func (j *tableJoinAsOf[K, L, ROW, R, OUT]) decodeList(stored []byte) (rowVersion[R], error) {
	list, err := j.rows.values.Decode(stored)
	if err != nil || len(list) == 0 {
		return rowVersion[R]{}, err
	}
	return rowVersion[R]{list[0], true}, nil
}

// OnTimer handles a timer of the current key.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) OnTimer(timer provisional.Timer, _ K, out *chain.Collector[OUT]) error {
	j.results.Begin()
	withdrawn, _, err := j.inputs.OnTimer(&timer)
	switch {
	case err != nil:
	case timer.IsForInputs():
		err = j.takeBack(withdrawn)
	case timer.HasSubject:
		err = j.joinAll(timer.Subject, timer.Subject, timer.Kind == provisional.RevisionTimer, out)
	default:
		err = j.reach(timer.Time, out)
	}
	if err != nil {
		return err
	}
	return j.results.End()
}

// `reach` joins the values with timestamp `at`. If data time has passed that timestamp, it discards everything that later values do
// not need.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) reach(at int64, out *chain.Collector[OUT]) error {
	if at > j.time.DataTime() {
		return errors.Join(j.joinAll(at, at, false, out), j.time.Set(slot.DataTime, at, true))
	}
	values, err := j.waiting.near(chain.BeginOfTime, at)
	if err != nil {
		return err
	}
	if err := j.waiting.drop(chain.BeginOfTime, at); err != nil {
		return err
	}
	for _, w := range values {
		if w.n&flagged != 0 {
			continue
		}
		if err := j.emit(w, false, false, out); err != nil {
			return err
		}
	}
	return j.discardVersions(min(at, j.op.Time.JoinDataTime))
}

// joinAll joins the waiting values in a range of time. If `revises` is set, it also joins the values that have already been joined.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) joinAll(from, to int64, revises bool, out *chain.Collector[OUT]) error {
	values, err := j.waiting.near(from, to)
	if err != nil {
		return err
	}
	for _, w := range values {
		joined := w.n&flagged != 0
		if err := j.keepJoined(w); err != nil {
			return err
		}
		if joined && !revises {
			continue
		}
		if joined {
			j.results.Withdraw(valueOrigin(w.at, w.n), w.at)
		}
		if err := j.emit(w, joined, revises, out); err != nil {
			return err
		}
	}
	return nil
}

// keepJoined flags a value as joined if the value's row may still change. Otherwise it removes the value.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) keepJoined(w timed[L]) error {
	if w.at <= j.time.DataTime() {
		return j.waiting.remove(w.at, w.n)
	}
	if w.n&flagged != 0 {
		return nil
	}
	return errors.Join(j.waiting.remove(w.at, w.n), j.waiting.put(w.at, w.n|flagged, w.v), j.time.Set(slot.DataTime, w.at, true))
}

// `emit` joins one value. `joined` is set if the value has been joined before, and `revises` is set if the result may replace an
// earlier one.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) emit(w timed[L], joined, revises bool, out *chain.Collector[OUT]) error {
	row, err := j.rowAt(w.at)
	if err != nil || row == nil && !j.join.LeftOuter {
		return err
	}
	result := provisional.Result{Place: valueOrigin(w.at, w.n), Time: w.at, Reason: provisional.Due, Revision: revises}
	if revises && !joined {
		result.Reason = provisional.Derived
	}
	return j.results.Emit(&result, func() error { return j.join.emit(j.op, w.v, row, nil, out) })
}

// discardVersions discards all versions of the row up to the given time, except the newest. The newest version is discarded too if it is a
// deletion.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) discardVersions(through int64) error {
	for {
		c, err := j.rows.newest(through)
		if err != nil || !c.Valid() {
			return err
		}
		if older := c.Previous(); older.Valid() {
			c = older
		} else if deleted, err := j.isDeletion(c.Value()); err != nil || !deleted {
			return err
		}
		if err := j.rows.values.Remove(c.Key()); err != nil {
			return err
		}
	}
}

// isDeletion reports whether a stored version has no row.
func (j *tableJoinAsOf[K, L, ROW, R, OUT]) isDeletion(stored []byte) (bool, error) {
	version, err := j.decodeRow(stored)
	return !version.Exists, err
}
