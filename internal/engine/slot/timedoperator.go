package slot

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Domain is the kind of time that a timer follows.
type Domain uint8

// The time domains. Only windows and joins have DataTime timers.
const (
	EventTime Domain = iota
	ProcessingTime
	DataTime
)

// TimerStates lists the names of the states that hold each domain's timers.
var TimerStates = [...]string{EventTime: "$event-time", ProcessingTime: "$processing-time", DataTime: "$data-time"}

// Earliest is the time of timers that fire as soon as possible. The timer of a pending revision uses this time to fire at the end
// of the batch. The timer of values that wait for a table uses this time to fire once the table is read.
const Earliest = math.MinInt64 + 1

// AllCovered is above the id of any checkpoint. Added to Earliest, it is still before any real time.
const AllCovered = 1 << 61

// Timed is an operator that uses watermarks or timers.
type Timed struct {
	rt *Runtime
	// Order is the operator's position in the task. A watermark passes through the operators in this order.
	Order int
	// LookUp finds the state of timers that are about to fire, and Fire runs the user code for one timer. Both are nil for an
	// operator without timers.
	LookUp func(timers []workingcopy.Timer) error
	Fire   func(timer workingcopy.Timer, domain Domain) error
	// FireSome, if set, replaces LookUp and Fire. It runs several timers at once, each for a different key. It also releases the
	// held values that are due between those timers.
	FireSome func(timers []workingcopy.Timer, domain Domain) error
	// Held is nil unless the operator holds values that become due as timers do.
	Held Due
	// Independent is set if a timer never deletes another one or sets one that is due. FireSome may then get several timers of a key.
	Independent bool
	// firedThrough is the time of the latest event timer that the final watermark has fired.
	firedThrough int64
	// Watermark and DataTime are the newest values that have reached the operator. They are updated before the operator's timers
	// fire.
	Watermark, DataTime int64
	// Lag is how far the operator's data time trails the subtask's data time, because results upstream may still change (rule U1).
	Lag int64
	// dataWait is nil unless the watermark waits for data time.
	dataWait *dataWait
	// Passed is the data time up to which all timers have fired.
	Passed int64
	// FinalThrough normally equals data time. If earlier results may be provisional, it moves only after the timers have fired, so
	// that new results do not overtake those.
	FinalThrough int64
	// OwnLag is how long after its timestamp a result of the operator may change. NewestStamped is the highest timestamp that a
	// provisional result may have.
	OwnLag, NewestStamped int64
	// begun is set once the attempt's first watermark has reached the operator.
	begun bool
	// EndsWithWatermark is set if data time always ends when the watermark does.
	EndsWithWatermark bool
	// Definition is nil unless the operator is a window, a join or a built-in operator.
	Definition *holdfastv1.OperatorDefinition
	// JoinDataTime equals DataTime unless joinsKept is set. An as-of join keeps its rows from this time on.
	JoinDataTime int64
	// Covered is the newest checkpoint whose values a table join may release (rule 15.13), or AllCovered. A value that waits for the
	// checkpoint n has an event timer at Earliest+n.
	Covered    uint64
	joinsTable bool
	// joinsKept is set if the end of the input closes the chain's windows, but not its joins (rule 15.11).
	joinsKept bool
	// WaitsForTable is set by a table join, and cleared when the table is read. Until then none of the join's timers fires.
	WaitsForTable bool
	// `timers` holds the timers of each domain. An element is nil if the operator has no timers in that domain.
	timers [len(TimerStates)]*workingcopy.Timers
}

// AddTimed registers an operator that uses watermarks or timers. Call AddTimed while the task is being created.
func (rt *Runtime) AddTimed(o *Timed, operatorUID string) {
	o.rt, o.Watermark, o.DataTime = rt, math.MinInt64, math.MinInt64
	if restored, known := rt.a.assign.GetRestoredWatermarksMs()[operatorUID]; known {
		o.Watermark = restored
	}
	o.NewestStamped, o.joinsTable = o.Watermark, o.WaitsForTable
	o.firedThrough, o.JoinDataTime = math.MinInt64, math.MinInt64
	o.Passed, o.FinalThrough = math.MinInt64, math.MinInt64
	rt.a.time.operators = append(rt.a.time.operators, o)
}

// UseTimers gives the operator the timers that are stored under the operator's uid. Clusters before version 8 have no data-time
// timers.
func (o *Timed) UseTimers(operatorUID string) error {
	a := o.rt.a
	for _, id := range a.assign.GetStateIds() {
		if domain := slices.Index(TimerStates[:], id.GetStateName()); domain >= 0 && id.GetOperatorUid() == operatorUID {
			o.timers[domain] = a.store.Timers(id.GetId())
		}
	}
	if o.timers[EventTime] == nil || o.timers[ProcessingTime] == nil {
		return fmt.Errorf("the job has no timers for operator %q; were they declared when the job was submitted?", operatorUID)
	}
	o.timers[ProcessingTime].Ask()
	return nil
}

// SetTimer sets or deletes a timer. It is called from user code. A job without withdrawals may set data-time timers only while data
// time is behind the watermark.
func (o *Timed) SetTimer(domain Domain, timer workingcopy.Timer, set bool) {
	a, timers := o.rt.a, o.timers[domain]
	timers.Set(timer, set)
	switch domain {
	case EventTime:
		if timers.Firing() && !a.time.firing && !a.assign.GetStrictTime() {
			a.time.overdue = true
			a.slot.inbox.poke() // it fires before the next record
		}
	case ProcessingTime:
		if set && timer.Time() < a.time.alarmAt {
			a.time.setAlarm(timer.Time())
		}
	case DataTime:
		a.time.revisionsPending = a.time.revisionsPending || timer.Time() == Earliest
	}
}

// SetDueTimer sets an event timer at Earliest that does not wait for the first watermark.
func (o *Timed) SetDueTimer(timer workingcopy.Timer) {
	if timers := o.timers[EventTime]; timers.Reached() < Earliest {
		timers.Reach(Earliest)
	}
	o.SetTimer(EventTime, timer, true)
}

// `reach` advances the operator's times to the watermark w, and reports whether the operator's event timers may fire.
func (o *Timed) reach(w *holdfastv1.Watermark) bool {
	watermark := w.GetTimeMs()
	if o.dataWait != nil {
		watermark = o.dataWait.watermarkOf(w, o.rt.ProcessingTime())
	}
	assign, lagged := o.rt.a.assign, o.mayHaveProvisionalResults()
	rises := watermark > o.Watermark || !o.begun && watermark > math.MinInt64
	o.Watermark, o.begun = watermark, watermark > math.MinInt64
	o.DataTime = max(o.DataTime, o.dataTimeOf(w))
	o.keepJoin(w)
	if !lagged {
		o.FinalThrough = o.DataTime
	}
	until := o.Watermark
	if o.WaitsForTable {
		// Older nodes do not report when a table has been read. On the job's first start, the first watermark implies that the
		// table has been read.
		if w.GetTablesLoading() || !assign.GetDataTime() && !rises {
			return false
		}
		o.WaitsForTable, rises = false, true
	}
	if o.joinsTable {
		before := o.Covered
		until = o.cover(w)
		rises = rises || o.Covered > before
	}
	if o.timers[EventTime] != nil {
		o.timers[EventTime].Reach(until)
	}
	return rises || !assign.GetStrictTime()
}

// `cover` updates Covered from a watermark, and returns the time up to which the event timers of a table join are due.
func (o *Timed) cover(w *holdfastv1.Watermark) int64 {
	if w.CoveredCheckpointId == nil || !o.Definition.GetWaitsForTable() {
		o.Covered = AllCovered
		return max(o.Watermark, Earliest+AllCovered)
	}
	o.Covered = min(w.GetCoveredCheckpointId(), AllCovered)
	return Earliest + int64(o.Covered)
}

// NextCheckpoint returns the lowest id that the attempt's next cut can have.
func (rt *Runtime) NextCheckpoint() uint64 {
	return max(rt.a.barriers.lastCut, rt.a.assign.GetRestoredCheckpointId()) + 1
}

// mayHaveProvisionalResults reports whether consumers may still keep some results of the operator apart.
func (o *Timed) mayHaveProvisionalResults() bool {
	if !o.begun {
		return o.rt.a.assign.GetRestoredCheckpointId() != 0
	}
	return o.DataTime < o.Watermark || o.NewestStamped > max(o.DataTime, math.MinInt64+o.OwnLag)-o.OwnLag
}

// dataTimeOf returns the data time that a watermark gives the operator.
func (o *Timed) dataTimeOf(w *holdfastv1.Watermark) int64 {
	data := w.GetTimeMs()
	if o.timers[DataTime] == nil || o.EndsWithWatermark && data == math.MaxInt64 {
		return data
	}
	return laggedDataTime(w, o.Lag)
}

func laggedDataTime(w *holdfastv1.Watermark, lag int64) int64 {
	data := w.GetTimeMs()
	if w.DataTimeMs != nil {
		data = w.GetDataTimeMs()
	}
	if data == math.MaxInt64 {
		return data
	}
	return max(data, math.MinInt64+lag) - lag
}

// EachDataTimer calls `visit` for each data-time timer on the host, from the given time on. EachDataTimer runs inside user code, and
// waits for the host.
func (o *Timed) EachDataTimer(from int64, visit func(workingcopy.Timer)) error {
	a := o.rt.a
	if o.timers[DataTime] == nil {
		return nil
	}
	a.userCode = false
	defer func() { a.userCode = true }()
	for scan := o.timers[DataTime].Scan(from, visit); !scan.Done(); {
		if err := a.inRecord(func(ctx context.Context) error { return a.await(ctx, &openGet{timers: scan}, a.waitInRecord) }); err != nil {
			return err
		}
	}
	return nil
}

// UnstampedThrough returns the time up to which an earlier version of an operator has emitted results that cannot be withdrawn.
func (rt *Runtime) UnstampedThrough(operatorUID string) int64 {
	for _, c := range rt.a.assign.GetClosedWindows() {
		if c.GetOperatorUid() == operatorUID && c.UnstampedThroughMs != nil {
			return c.GetUnstampedThroughMs()
		}
	}
	return math.MinInt64
}

// NextNumber returns a number that is higher than all earlier results. The sequence is seeded from the clock and the attempt
// number, so that it also increases across restarts.
func (rt *Runtime) NextNumber() uint64 {
	t := &rt.a.time
	t.number = max(t.number+1, (uint64(rt.ProcessingTime())+rt.Attempt())<<20)
	return t.number
}

// StrictTime reports whether the job's time is advanced only by records.
func (rt *Runtime) StrictTime() bool { return rt.a.assign.GetStrictTime() }

// ClosedThrough returns the last millisecond of the newest window that earlier versions of an operator have discarded.
func (rt *Runtime) ClosedThrough(operatorUID string) int64 {
	for _, c := range rt.a.assign.GetClosedWindows() {
		if c.GetOperatorUid() == operatorUID {
			return c.GetThroughMs()
		}
	}
	return math.MinInt64
}

// StateNearLimit asks the host to move data time up to the watermark, so that closed windows can be discarded.
func (rt *Runtime) StateNearLimit() { rt.a.time.nearLimit = true }

// ProcessingTime returns the current time on the host's clock.
func (rt *Runtime) ProcessingTime() int64 { return rt.a.store.Now() }

// NewTimer returns a timer for the given encoded key. `time` is in ms since 1970.
func (rt *Runtime) NewTimer(group uint32, time int64, key []byte, name string) workingcopy.Timer {
	return rt.a.store.NewTimer(group, time, key, name)
}
