package window

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/provisional"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/stamp"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// intervalJoin joins values whose timestamps are within an interval of each other. Each value is stored until data time shows that
// no partner can arrive. A left value without a partner is emitted as soon as the watermark passes the end of the value's interval,
// and is withdrawn if a partner arrives after all.
//
// A provisional value is stored with the other values. When a provisional value is withdrawn, it is removed, and the pairs that
// contain it are withdrawn too.
type intervalJoin[K, L, R, OUT any] struct {
	join         Pairing[L, R, OUT]
	lower, upper int64
	op           *chain.Operator
	time         *chain.TimerService
	left         joinSide[L]
	right        joinSide[R]
	// `arrived` is the room for the current right value, which the function gets by pointer.
	arrived timed[R]
	// `alone` holds the left values of a left join that have no partner yet. Only the keys of this state are used.
	alone  *timeline[bool]
	strict bool
	// leftSpan and rightSpan are how long after its timestamp a left or a right value expires.
	leftSpan, rightSpan int64
	// rightKept is how long a right value is kept. The duration equals rightSpan, unless a left value may have to find out whether
	// it has another partner.
	rightKept int64
	inputs    *provisional.Inputs
	results   *provisional.Results
	// Values are discarded at multiples of `step`, so that not every value needs a timer.
	step int64
}

// givenUpIn is the number of steps into which a join's interval is divided. Expired values are discarded together, once per step.
const givenUpIn = 8

// NewIntervalJoin returns the function of an interval join. A right value matches if the right value's time minus the left value's
// time is between the lower and the upper bound.
func NewIntervalJoin[K, L, R, OUT any](g *chain.Graph, uid string, lower, upper time.Duration, join Pairing[L, R, OUT]) Joiner[K, L, R, OUT] {
	switch {
	case lower%time.Millisecond != 0 || upper%time.Millisecond != 0:
		g.Problem(fmt.Errorf("the join %q: the bounds of an interval must be whole milliseconds, got %s and %s", uid, lower, upper))
	case lower > upper:
		g.Problem(fmt.Errorf("the join %q: the lower bound of an interval is above the upper one: %s > %s", uid, lower, upper))
	}
	return &intervalJoin[K, L, R, OUT]{join: join, lower: lower.Milliseconds(), upper: upper.Milliseconds()}
}

func (j *intervalJoin[K, L, R, OUT]) Definition() *holdfastv1.OperatorDefinition {
	return &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, LowerMs: j.lower, UpperMs: j.upper, LeftOuter: j.join.LeftOuter}
}

// Open declares the states.
func (j *intervalJoin[K, L, R, OUT]) Open(op *chain.Operator) (err error) {
	j.op, j.time, j.step = op, op.Timers(), max((j.upper-j.lower)/givenUpIn, 1)
	j.results = provisional.OpenResults(op)
	j.leftSpan, j.rightSpan = j.upper, -j.lower
	j.strict = j.op.Runtime != nil && j.op.Runtime.StrictTime()
	if j.strict { // as Flink's
		j.step, j.leftSpan, j.rightSpan = 1, max(j.leftSpan, 0), max(j.rightSpan, 0)
	}
	if j.join.LeftOuter {
		j.step = 1
		if j.alone, err = timelineOf[bool](op, "unmatched"); err != nil {
			return err
		}
	}
	if j.left.timeline, err = timelineOf[L](op, LeftState); err != nil {
		return err
	}
	if j.right.timeline, err = timelineOf[R](op, RightState); err != nil {
		return err
	}
	if j.inputs, err = provisional.OpenInputs(op); err != nil {
		return err
	}
	j.rightKept = j.rightSpan
	if j.inputs.Expected() { // a value stays until it is final
		j.leftSpan, j.rightSpan = max(j.leftSpan, 0), max(j.rightSpan, 0)
		j.rightKept = j.rightSpan
		if j.join.LeftOuter {
			j.rightKept += j.leftSpan
		}
	}
	packs, err := openPacks(op)
	if err != nil {
		return err
	}
	unpackInto(packs, j.left.timeline, storeIn(j, &j.left, j.leftSpan))
	unpackInto(packs, j.right.timeline, storeIn(j, &j.right, j.rightKept))
	// Stamps and unmatched values refer to the numbers that values have in state.
	if j.strict || j.inputs.Exist() || j.join.LeftOuter && j.results.CanWithdraw() {
		return nil
	}
	holdIn(j, &j.right, j.rightKept, packs)
	if !j.join.LeftOuter {
		holdIn(j, &j.left, j.leftSpan, packs)
	}
	return nil
}

// holdIn lets one side hold its values in memory. `span` is how long after its timestamp a value is kept.
func holdIn[K, L, R, OUT, V any](j *intervalJoin[K, L, R, OUT], side *joinSide[V], span int64, packs *packStore) {
	side.held = newHeld(j.op, storeIn(j, side, span))
	if side.held == nil {
		return
	}
	side.held.packIn(packs, side.timeline, func() place { return place{expiredThrough(j.time.DataTime(), span), math.MaxUint64} })
	j.op.Runtime.AddHolder(side.held)
}

// storeIn returns a function that puts a held value of the current key into state, unless the value has expired.
func storeIn[K, L, R, OUT, V any](j *intervalJoin[K, L, R, OUT], side *joinSide[V], span int64) func(at int64, v V) error {
	return func(at int64, v V) error {
		if at <= expiredThrough(j.time.DataTime(), span) {
			return nil
		}
		_, before, err := side.appendAfter(at, 0, v)
		if err != nil {
			return err
		}
		return j.expireAfter(at, before, span)
	}
}

// expireAt sets a timer for the expiry of a value. `passed` is the time up to which event timers have fired. If the expiry is not
// after that time, the timer follows data time.
func (j *intervalJoin[K, L, R, OUT]) expireAt(at, passed int64) error {
	at = j.roundUp(at)
	if at <= passed && (!j.strict || j.time.DataTime() < j.time.CurrentWatermark()) {
		return j.time.Set(slot.DataTime, at, true)
	}
	return j.time.RegisterEventTimeTimer(at)
}

func (j *intervalJoin[K, L, R, OUT]) roundUp(at int64) int64 {
	if rest := floorMod(at, j.step); rest != 0 {
		return at + j.step - rest
	}
	return at
}

// expireAfter sets the expiry timer for a new value that is kept for `span`, unless the preceding value is already waiting for the
// same timer.
func (j *intervalJoin[K, L, R, OUT]) expireAfter(at, before, span int64) error {
	passed := j.time.CurrentWatermark()
	if before != chain.BeginOfTime && before+span > passed && j.roundUp(before+span) >= at+span {
		return nil
	}
	return j.expireAt(at+span, passed)
}

// `arrival` says how a join treats the current value.
type arrival struct {
	provisional.Admission
	at int64
	// `keep` is set if a partner may still arrive for the value.
	keep bool
}

// `admit` classifies the current value, and withdraws its earlier versions.
func (j *intervalJoin[K, L, R, OUT]) admit(span int64) (a arrival, err error) {
	j.results.Begin()
	a.at = j.time.Timestamp()
	if a.Admission, err = j.inputs.Admit(a.at); err != nil {
		return a, err
	}
	inTime := max(a.at, a.at+span) > j.time.DataTime()
	a.keep = a.at+span > j.time.DataTime() || a.Provisional
	if j.strict {
		inTime, a.keep = a.at >= j.time.DataTime(), true
	}
	a.Late = a.Late || !inTime
	if !a.Late && j.alone != nil && !j.strict && max(a.at, a.at+span) <= j.time.CurrentWatermark() {
		j.results.NoticeBehindWatermark("left values that were emitted without a partner are not withdrawn")
	}
	return a, j.takeBack(a.Replaced)
}

func (j *intervalJoin[K, L, R, OUT]) TakeLeft(v L, out *chain.Collector[OUT]) error {
	a, err := j.admit(j.leftSpan)
	if err != nil || a.Outdated {
		return err
	}
	if a.Late {
		provisional.Late(j.op, "", LeftState, v)
		return nil
	}
	others, err := j.right.partners(a.at+j.lower, a.at+j.upper)
	if err != nil {
		return err
	}
	unmatched := j.alone != nil && len(others) == 0
	left := timed[L]{at: a.at, v: v}
	if a.keep {
		if left.n, err = j.keepLeft(&a, v, unmatched); err != nil {
			return err
		}
	} else if unmatched {
		return j.emit(&provisional.Result{Time: a.at, Reason: provisional.Certain}, v, nil, out)
	}
	for i := range others {
		if err := j.emitPair(&left, &others[i], false, out); err != nil {
			return err
		}
	}
	return j.results.End()
}

func (j *intervalJoin[K, L, R, OUT]) keepLeft(a *arrival, v L, unmatched bool) (uint64, error) {
	if held, err := j.left.hold(a.at, &v, expiredThrough(j.time.DataTime(), j.leftSpan)); held || err != nil {
		return 0, err
	}
	n, before, err := j.left.appendAfter(a.at, 0, v)
	if err == nil && a.Provisional {
		_, err = j.inputs.Keep(&a.Admission, storedAt(leftSide, n))
	}
	if err == nil && unmatched {
		err = j.leaveAlone(a.at, n, a.Provisional)
	}
	if err != nil {
		return 0, err
	}
	return n, j.expireAfter(a.at, before, j.leftSpan)
}

// leaveAlone records that a left value has no partner. If the watermark has already passed the value's interval and `promptly` is
// set, the value is emitted at the end of the batch.
func (j *intervalJoin[K, L, R, OUT]) leaveAlone(at int64, n uint64, promptly bool) error {
	reached := j.time.CurrentWatermark()
	switch err := j.alone.put(at, n, true); {
	case err != nil || at+j.leftSpan > reached:
		return err
	case promptly:
		return provisional.Revise().Set(j.op)
	case j.strict:
		return nil
	}
	// The value's partner is probably in the same backlog. The value waits as long as a value at the current watermark would,
	// unless data time decides sooner.
	return j.time.RegisterEventTimeTimer(Later(reached, max(j.upper, 1)))
}

func (j *intervalJoin[K, L, R, OUT]) TakeRight(v R, out *chain.Collector[OUT]) error {
	a, err := j.admit(j.rightSpan)
	if err != nil || a.Outdated {
		return err
	}
	if a.Late {
		provisional.Late(j.op, "", RightState, v)
		return nil
	}
	others, err := j.left.partners(a.at-j.upper, a.at-j.lower)
	if err != nil {
		return err
	}
	withdrawn, err := j.matchAll(others)
	if err != nil {
		return err
	}
	right := &j.arrived
	*right = timed[R]{at: a.at, v: v}
	if a.keep {
		if right.n, err = j.keepRight(&a, v); err != nil {
			return err
		}
	} else if withdrawn != nil {
		right.n = j.op.Runtime.NextNumber() // its pairs get stamps, whose origins must differ from those of other values with the same time
	}
	for i := range others {
		if err := j.emitPair(&others[i], right, withdrawn[i], out); err != nil {
			return err
		}
	}
	return j.results.End()
}

func (j *intervalJoin[K, L, R, OUT]) keepRight(a *arrival, v R) (uint64, error) {
	if held, err := j.right.hold(a.at, &v, expiredThrough(j.time.DataTime(), j.rightKept)); held || err != nil {
		return 0, err
	}
	n, before, err := j.right.appendAfter(a.at, 0, v)
	if err == nil && a.Provisional {
		_, err = j.inputs.Keep(&a.Admission, storedAt(rightSide, n))
	}
	if err != nil {
		return 0, err
	}
	return n, j.expireAfter(a.at, before, j.rightKept)
}

// matchAll notes that left values are about to get a partner. It returns the indexes of the values that had been emitted without a
// partner.
func (j *intervalJoin[K, L, R, OUT]) matchAll(lefts []timed[L]) (withdrawn map[int]bool, err error) {
	for i := 0; j.alone != nil && i < len(lefts); i++ {
		emitted, err := j.takeUnmatched(lefts[i].at, lefts[i].n)
		if err != nil {
			return nil, err
		}
		if emitted && withdrawn == nil {
			withdrawn = map[int]bool{}
		}
		if emitted {
			withdrawn[i] = true
		}
	}
	return withdrawn, nil
}

// takeUnmatched removes a left value's status as unmatched, and reports whether an emitted result had to be withdrawn.
func (j *intervalJoin[K, L, R, OUT]) takeUnmatched(at int64, n uint64) (withdrawn bool, err error) {
	if !j.results.CanWithdraw() || at+j.leftSpan > j.time.CurrentWatermark() || j.unmatchedAt(at) <= j.op.Time.Passed {
		return false, j.alone.remove(at, n)
	}
	waits, err := j.alone.values.Contains(j.alone.key(at, n))
	if err != nil || waits {
		return false, errors.Join(err, j.alone.remove(at, n))
	}
	matched, err := j.right.has(at+j.lower, at+j.upper)
	if err == nil && !matched {
		j.results.Withdraw(unmatchedOrigin(at, n), j.unmatchedAt(at))
	}
	return !matched, err
}

// unmatchedAt returns the timestamp of the result for a left value without a partner.
func (j *intervalJoin[K, L, R, OUT]) unmatchedAt(at int64) int64 { return at + max(j.upper, 0) }

func unmatchedOrigin(at int64, n uint64) stamp.Place { return stamp.Place{at, int64(n), 0, -1} }

func pairOrigin(leftAt int64, left uint64, rightAt int64, right uint64) stamp.Place {
	return stamp.Place{leftAt, int64(left), rightAt, int64(right)}
}

// emitPair joins two values. A pair that replaces a withdrawn result has a stamp too, so that a sink can put the two in order.
func (j *intervalJoin[K, L, R, OUT]) emitPair(left *timed[L], right *timed[R], replaces bool, out *chain.Collector[OUT]) error {
	result := provisional.Result{Place: pairOrigin(left.at, left.n, right.at, right.n), Time: max(left.at, right.at), Reason: provisional.Certain}
	result.Revision = j.op.Task.Label().IsRevision()
	if j.results.CanWithdraw() {
		mayChange, err := j.inputs.Any()
		if err != nil {
			return err
		}
		if replaces || result.Revision || mayChange && result.Time > j.time.DataTime() {
			result.Reason = provisional.Derived
		}
	}
	return j.emit(&result, left.v, &right.v, out)
}

func (j *intervalJoin[K, L, R, OUT]) emit(result *provisional.Result, left L, right *R, out *chain.Collector[OUT]) error {
	return j.results.Emit(result, func() error { return j.join.emit(j.op, left, right, nil, out) })
}

// takeBack removes withdrawn values, and withdraws the results derived from those values.
func (j *intervalJoin[K, L, R, OUT]) takeBack(inputs []provisional.Input) error {
	for _, in := range inputs {
		takeBack := j.takeBackLeft
		side, n := placeOf(in)
		if side == rightSide {
			takeBack = j.takeBackRight
		}
		if err := takeBack(in.Time, n); err != nil {
			return err
		}
	}
	return nil
}

func (j *intervalJoin[K, L, R, OUT]) takeBackLeft(at int64, n uint64) error {
	if j.alone != nil {
		if _, err := j.takeUnmatched(at, n); err != nil {
			return err
		}
	}
	if err := j.left.remove(at, n); err != nil {
		return err
	}
	return j.right.each(at+j.lower, at+j.upper, func(rightAt int64, right uint64) error {
		j.results.Withdraw(pairOrigin(at, n, rightAt, right), max(at, rightAt))
		return nil
	})
}

func (j *intervalJoin[K, L, R, OUT]) takeBackRight(at int64, n uint64) error {
	if err := j.right.remove(at, n); err != nil {
		return err
	}
	return j.left.each(at-j.upper, at-j.lower, func(leftAt int64, left uint64) error {
		j.results.Withdraw(pairOrigin(leftAt, left, at, n), max(leftAt, at))
		if j.alone == nil {
			return nil
		}
		if matched, err := j.right.has(leftAt+j.lower, leftAt+j.upper); err != nil || matched {
			return err
		}
		return j.leaveAlone(leftAt, left, true)
	})
}

// OnTimer removes withdrawn values, emits left values without a partner, and discards expired values.
func (j *intervalJoin[K, L, R, OUT]) OnTimer(timer provisional.Timer, _ K, out *chain.Collector[OUT]) error {
	j.results.Begin()
	withdrawn, _, err := j.inputs.OnTimer(&timer)
	if err == nil {
		err = j.takeBack(withdrawn)
	}
	switch {
	case err != nil:
		return err
	case timer.IsForInputs():
		return j.results.End()
	case timer.Kind == provisional.RevisionTimer && j.alone != nil:
		timer.Time = j.time.CurrentWatermark()
		return j.emitUnmatched(timer, out)
	case j.alone != nil:
		if err := j.emitUnmatched(timer, out); err != nil {
			return err
		}
	}
	if timer.Kind == provisional.RevisionTimer {
		return nil
	}
	expired, passed := min(timer.Time, j.time.DataTime()), timer.Time
	if timer.Domain == slot.DataTime {
		passed = j.time.CurrentWatermark()
	}
	return errors.Join(expire(j, j.left.timeline, j.leftSpan, expired, passed), expire(j, j.right.timeline, j.rightKept, expired, passed))
}

func (j *intervalJoin[K, L, R, OUT]) emitUnmatched(timer provisional.Timer, out *chain.Collector[OUT]) error {
	through := timer.Time
	if through < chain.EndOfTime {
		through -= j.leftSpan
	}
	places, err := j.alone.places(chain.BeginOfTime, through)
	if err == nil {
		err = j.alone.drop(chain.BeginOfTime, through)
	}
	if err != nil {
		return err
	}
	for _, place := range places {
		o, found, err := j.left.get(place)
		result := provisional.Result{Place: unmatchedOrigin(o.at, o.n), Time: j.unmatchedAt(o.at), Reason: provisional.Due}
		if timer.Domain == slot.EventTime && result.Time <= j.op.Time.Passed {
			result.Time = max(result.Time, timer.Time) // if the interval has been shortened, the value's own time would be late downstream
		}
		if err == nil && found {
			err = j.emit(&result, o.v, nil, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// `expire` drops the expired values of one side, and sets the timers for the next values. Most values already have a timer, unless
// they were kept for data time or the bounds have changed. See expireAt for the parameter `passed`.
func expire[K, L, R, OUT, V any](j *intervalJoin[K, L, R, OUT], side *timeline[V], span, expired, passed int64) error {
	from := int64(chain.BeginOfTime)
	if expired > chain.BeginOfTime+max(span, 0) {
		if err := side.drop(chain.BeginOfTime, expired-span); err != nil {
			return err
		}
	}
	for {
		at, found, err := side.first(from)
		if err == nil && found {
			err = j.expireAt(at+span, passed)
		}
		if err != nil || !found || at+span > passed || passed == chain.EndOfTime {
			return err
		}
		from = passed - span + 1
	}
}
