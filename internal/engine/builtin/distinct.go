package builtin

import (
	"bytes"
	"crypto/sha256"
	"math"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/state"
	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// addDistinct adds an operator that drops duplicates. A record is a duplicate if it follows an earlier record of the same key by
// less than the time to live, in event time. Among a key's records with equal timestamps, the one whose bytes sort first counts as
// the earliest. Records have no fields.
func addDistinct(in *Input, uid string, spec Spec) (*Output, error) {
	ttl, err := spec.number("ttl-ms", "the time to live in ms", window.MaxMillis)
	if err != nil {
		return nil, err
	}
	bind := func(d *distinct, emit chain.Emitter[rounds.Row], here chain.Place) chain.Handler[rounds.Row] {
		d.emit, d.here = emit, here
		return chain.Handler[rounds.Row]{Value: d.take, Timer: d.onTimer}
	}
	out := chain.Operate(in, uid, "Distinct", &distinct{ttl: ttl}, bind)
	out.Node.BuiltIn = &chain.BuiltIn{Definition: &holdfastv1.OperatorDefinition{
		Kind:       holdfastv1.OperatorKind_OPERATOR_KIND_BUILT_IN,
		Aggregates: []*holdfastv1.AggregateDefinition{{Kind: spec.computes()}},
	}}
	return out, nil
}

// `distinct` implements the distinct operator. Its methods act on the current key.
type distinct struct {
	ttl  int64
	op   *chain.Operator
	emit chain.Emitter[rounds.Row]
	here chain.Place

	// `runs` holds the final records, and `inputs` holds the provisional ones.
	runs   runs
	inputs *provisional.Inputs
	// `emitted` holds, by timeKey, a hash of each result that is not final yet, and when it was emitted by the clock. A duplicate that
	// changes no result therefore emits nothing.
	emitted *state.Map[[]byte, []byte]
	results *provisional.Results
}

// Open declares the states.
func (d *distinct) Open(op *chain.Operator) (err error) {
	d.op = op
	d.results = provisional.OpenResults(op)
	if d.runs.stored, err = state.NewMap[[]byte](op, state.Spec[[]byte]{Name: "runs"}); err != nil {
		return err
	}
	if d.emitted, err = state.NewMap[[]byte](op, state.Spec[[]byte]{Name: "emitted"}); err != nil {
		return err
	}
	d.inputs, err = provisional.OpenInputs(op)
	return err
}

func (d *distinct) take(row rounds.Row) error {
	d.here.Enter()
	d.results.Begin()
	if _, _, err := Record(row.Value).Split(); err != nil {
		return err
	}
	at := d.op.Task.Timestamp()
	switch fixed, found, err := d.firstIrrevocable(at); {
	case err != nil:
		return err
	case found && fixed == at && !provisional.MarkOf(d.op).IsRevision():
		return nil
	case found:
		provisional.NoticeIrrevocable(d.op, fixed)
		provisional.Late(d.op, "", "runs", row)
		return nil
	}
	a, err := d.inputs.Admit(at)
	if err != nil || a.Outdated {
		return err
	}
	late, err := d.isLate(at)
	if err != nil {
		return err
	}
	if late || a.Late {
		provisional.Late(d.op, "", "runs", row)
		return nil
	}
	if a.Provisional {
		err = d.inputs.Keep(&a, row.Value)
	} else {
		err = d.addFinal(at, row.Value)
	}
	if err != nil {
		return err
	}
	return d.changed(at)
}

// hashBytes is the size of a hash in `emitted`. Release 0.3.0 stored no time after it.
const hashBytes = 16

// firstIrrevocable returns the timestamp of the result that a record of the time `at` could replace, if that result cannot be taken back.
func (d *distinct) firstIrrevocable(at int64) (fixed int64, found bool, err error) {
	if at > d.op.Time.Watermark {
		return 0, false, nil
	}
	emitted, err := d.emitted.Whole()
	if err != nil {
		return 0, false, err
	}
	c := emitted.MapSeek(timeKey(at))
	if !c.Valid() || timeOfKey(c.Key()) >= window.Later(at, d.ttl) {
		return 0, false, nil
	}
	return timeOfKey(c.Key()), d.isIrrevocable(c.Value()), nil
}

// isIrrevocable reports whether the result with the given entry in `emitted` cannot be taken back.
func (d *distinct) isIrrevocable(entry []byte) bool {
	emittedAt := d.op.Runtime.ProcessingTime()
	if len(entry) > hashBytes {
		emittedAt = timeOfKey(entry[hashBytes:])
	}
	return d.results.IsIrrevocable(emittedAt)
}

// takeBack updates the results after inputs of one timestamp have been withdrawn. If their result is irrevocable, they count as final
// instead, so that none of their duplicates is emitted.
func (d *distinct) takeBack(inputs []provisional.Input) error {
	at := inputs[0].Time
	fixed, found, err := d.firstIrrevocable(at)
	if err != nil {
		return err
	}
	if !found || fixed != at {
		return d.changed(at)
	}
	for _, in := range inputs {
		if err := d.addFinal(at, in.Data); err != nil {
			return err
		}
	}
	return nil
}

// isLate reports whether it is too late to decide if a record is a duplicate: either the earlier runs may have expired, or the
// record would turn a final result into a duplicate.
func (d *distinct) isLate(at int64) (bool, error) {
	dataTime := d.op.Time.DataTime
	if at > dataTime {
		return false, nil
	}
	if window.Later(at, d.ttl) <= dataTime {
		return true, nil
	}
	next, err := d.runs.earliestBetween(window.Later(at, 1), dataTime)
	return next != nil, err
}

// addFinal adds a record that cannot be withdrawn. The record starts or extends a run, and may join that run with the next one.
func (d *distinct) addFinal(at int64, record []byte) error {
	own, err := d.runs.latestThrough(at)
	if err != nil {
		return err
	}
	switch {
	case own == nil || window.Later(own.last, d.ttl) <= at:
		own = &run{first: at, last: at, record: record}
		if err := d.setTimer(provisional.ExpiryTimer, slot.DataTime, d.expiry(own)); err != nil {
			return err
		}
	case at > own.last:
		own.last = at
	case at == own.first && bytes.Compare(record, own.record) < 0:
		own.record = record
	default:
		return nil
	}
	next, err := d.runs.earliestBetween(window.Later(at, 1), window.Later(at, d.ttl-1))
	if err != nil {
		return err
	}
	if next != nil {
		own.last = next.last
		if err := d.runs.remove(next); err != nil {
			return err
		}
	}
	return d.runs.put(own)
}

// `expiry` returns the data time at which r expires. From then on, every record that could be a duplicate within r is late.
func (d *distinct) expiry(r *run) int64 { return window.Later(r.last, 2*d.ttl) }

// `changed` updates the results after the records with timestamp `at` have changed. Only two results depend on those records: the
// result for `at`, and the result for the next timestamp that has a record.
func (d *distinct) changed(at int64) error {
	times, err := d.withNextTime(at)
	if err != nil {
		return err
	}
	revision := false
	for _, t := range times {
		emitted, err := d.emitted.Contains(timeKey(t))
		if err != nil {
			return err
		}
		revision = revision || emitted
	}
	for _, t := range times {
		if err := d.update(t, revision, t <= d.op.Time.DataTime); err != nil {
			return err
		}
	}
	return d.results.End()
}

// withNextTime returns `at`, followed by the first later timestamp within the time to live that has a result or may get one.
func (d *distinct) withNextTime(at int64) ([]int64, error) {
	from, to := window.Later(at, 1), window.Later(at, d.ttl-1)
	next, found, err := d.inputs.FirstTime(from, to)
	if err != nil {
		return nil, err
	}
	if !found {
		next = chain.EndOfTime
	}
	following, err := d.runs.earliestBetween(from, to)
	if err != nil {
		return nil, err
	}
	if following != nil {
		next = min(next, following.first)
	}
	emitted, err := d.emitted.Whole() // this map still lists a run that was just merged into the previous one
	if err != nil {
		return nil, err
	}
	if c := emitted.MapSeek(timeKey(from)); c.Valid() && timeOfKey(c.Key()) <= to {
		next = min(next, timeOfKey(c.Key()))
	}
	if next == chain.EndOfTime {
		return []int64{at}, nil
	}
	return []int64{at, next}, nil
}

// resultAt returns the record that the operator has to emit for the given timestamp, or nil.
func (d *distinct) resultAt(at int64) (record []byte, err error) {
	own, err := d.runs.latestThrough(at)
	switch {
	case err != nil:
		return nil, err
	case own == nil || window.Later(own.last, d.ttl) <= at:
	case own.first < at || len(own.record) == 0:
		return nil, nil
	default:
		record = own.record
	}
	earliest, found, err := d.inputs.FirstTime(max(at, math.MinInt64+d.ttl)-d.ttl+1, at)
	if err != nil || !found {
		return record, err
	}
	if earliest < at {
		return nil, nil
	}
	inputs, err := d.inputs.Between(at, at)
	for _, in := range inputs {
		if record == nil || bytes.Compare(in.Data, record) < 0 {
			record = in.Data
		}
	}
	return record, err
}

// `update` emits, replaces or withdraws the result for the given timestamp, or waits for the watermark. If `final` is set, the
// result cannot change afterwards.
func (d *distinct) update(at int64, revision, final bool) error {
	record, err := d.resultAt(at)
	if err != nil {
		return err
	}
	before, emitted, err := d.emitted.Get(timeKey(at))
	switch {
	case err != nil || record == nil && !emitted:
		return err
	case !emitted && at > d.op.Time.Watermark:
		return d.setTimer(provisional.ResultTimer, slot.EventTime, at)
	}
	var entry []byte
	if emitted || !final {
		hash := sha256.Sum256(record)
		entry = append(hash[:hashBytes], timeKey(d.op.Runtime.ProcessingTime())...)
	}
	if emitted && bytes.HasPrefix(before, entry[:hashBytes]) {
		return d.remember(at, bytes.Clone(before), false, final)
	}
	if err := d.remember(at, entry, record == nil, final); err != nil {
		return err
	}
	if emitted {
		d.results.Withdraw(stamp.Place{at}, at)
	}
	if record == nil {
		return nil
	}
	return d.emitResult(at, bytes.Clone(record), revision || emitted)
}

// `remember` records a provisional result in `emitted`, so that later updates can tell whether the result has changed.
// The entry is removed once the result is withdrawn or final.
func (d *distinct) remember(at int64, entry []byte, withdrawn, final bool) error {
	if !withdrawn && !final {
		if err := d.setTimer(provisional.ResultTimer, slot.DataTime, at); err != nil {
			return err
		}
		return d.emitted.Put(timeKey(at), entry)
	}
	if entry != nil {
		if err := d.emitted.Remove(timeKey(at)); err != nil {
			return err
		}
	}
	if withdrawn {
		return nil
	}
	own, err := d.runs.earliestBetween(at, at)
	if err != nil || own == nil {
		return err
	}
	own.record = nil
	return d.runs.put(own)
}

// emitResult emits a record with the timestamp `at`. A failure downstream affects only this result.
func (d *distinct) emitResult(at int64, record []byte, revision bool) error {
	result := &provisional.Result{Place: stamp.Place{at}, Time: at, Reason: provisional.Due, Revision: revision}
	emit := func() error { return d.emit(rounds.Row{Value: record}) }
	err := d.results.EmitUnit(result, emit, func() (string, string, chain.Letter) {
		value, _, _ := Record(record).Split() // `take` has already validated the record
		return "result", "the first record of " + slot.ShownTime(at), chain.Letter{"result": chain.TypedValue("json", value)}
	})
	if err == nil {
		d.here.Enter()
	}
	return err
}

func (d *distinct) setTimer(kind provisional.TimerKind, domain slot.Domain, at int64) error {
	return provisional.Timer{Kind: kind, Domain: domain, Time: at}.Set(d.op)
}

// onTimer handles a timer. A ResultTimer is set to a record's timestamp: the record is emitted when the watermark reaches that time, and
// the result becomes final when data time does.
func (d *distinct) onTimer(f chain.Firing) error {
	d.here.Enter()
	d.results.Begin()
	timer, err := provisional.ParseTimer(f.Timer)
	if err != nil {
		return err
	}
	withdrawn, final, err := d.inputs.OnTimer(&timer)
	if err != nil {
		return err
	}
	for _, in := range final {
		if err := d.addFinal(in.Time, in.Data); err != nil {
			return err
		}
	}
	switch at := timer.Time; {
	case len(withdrawn) > 0:
		return d.takeBack(withdrawn)
	case timer.Kind == provisional.ExpiryTimer:
		return d.expire(at)
	case timer.Kind == provisional.ResultTimer:
		if err := d.update(at, false, at <= d.op.Time.DataTime); err != nil {
			return err
		}
	}
	return d.results.End()
}

// `expire` removes the runs that have expired by the given time. A run that has grown since its timer was set gets a new timer.
func (d *distinct) expire(through int64) error {
	for {
		oldest, err := d.runs.earliestBetween(chain.BeginOfTime, chain.EndOfTime)
		if err != nil || oldest == nil {
			return err
		}
		if d.expiry(oldest) > through {
			return d.setTimer(provisional.ExpiryTimer, slot.DataTime, d.expiry(oldest))
		}
		if err := d.runs.remove(oldest); err != nil {
			return err
		}
	}
}
