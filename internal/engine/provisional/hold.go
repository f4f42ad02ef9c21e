package provisional

import (
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/stamp"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// Flags in the first byte of a held value.
const (
	// passedOn marks a value that was emitted before it was final. No data follows this flag.
	passedOn = 1
	// revises is set if an earlier version of the value was emitted.
	revises = 2
)

// Hold is an operator that keeps provisional values until they are final, and drops those that are withdrawn.
type Hold[T any] struct {
	consumer consumer
	// inOrder is set if the operator has the keys of its consumer, and keeps each key's values in the order of time. Otherwise it stores
	// values by their lanes or origins. ordersLanes is set if it keeps each lane's values in the order of time.
	inOrder, ordersLanes bool
	newCodec             func(*chain.Operator) (statecodec.Codec[T], error)
	// unmark removes the revision mark from a value whose earlier versions the consumer has not seen. It may be nil.
	unmark func(*T)

	op     *chain.Operator
	codec  statecodec.Codec[T]
	inputs *Inputs
	emit   chain.Emitter[T]
	here   chain.Place
}

// Open declares the state.
func (h *Hold[T]) Open(op *chain.Operator) (err error) {
	h.op = op
	h.ordersLanes = !h.inOrder && h.consumer != appendingSink && op.Node.Flow.GetsResultsInOrder()
	UseDataTime(op)
	if h.codec, err = h.newCodec(op); err != nil {
		return err
	}
	h.inputs, err = OpenInputs(op)
	return err
}

func (h *Hold[T]) take(v T) error {
	switch s := h.op.Task.Label().GetStamp(); {
	case s == nil && h.inOrder:
		return h.takeFinal(v)
	case s == nil && h.ordersLanes && h.inputs.Expected():
		return h.takeFinalInLane(v)
	case s == nil:
		return h.emit(v)
	case h.isRequested(s):
		return h.takeRequested(v)
	case h.inOrder:
		return h.takeProvisional(v)
	default:
		return h.underKey(h.key(), v, h.takeProvisional)
	}
}

// key returns the lane or the origin of the current value.
func (h *Hold[T]) key() []byte {
	t := h.op.Task
	if h.op.UID == h.op.Runtime.OperatorUID() {
		return t.Run.Key(t.Record)
	}
	if own := t.Envelope().OwnLabel(); t.Label().GetStamp() == nil && (own == nil || own.Lane == nil) {
		return nil // it need not be a result at all
	}
	return t.HoldKey(h.consumer != appendingSink)
}

func (h *Hold[T]) underKey(key []byte, v T, take func(T) error) error {
	defer func() { h.op.Current = nil }()
	h.here.Enter()
	if err := h.op.Use(key); err != nil {
		return err
	}
	return take(v)
}

// takeFinalInLane is like takeFinal, but reads no state while nothing is held.
func (h *Hold[T]) takeFinalInLane(v T) error {
	empty, err := h.inputs.index.isEmpty()
	switch {
	case err != nil:
		return err
	case empty || len(h.key()) == 0:
		return h.emit(v)
	}
	return h.underKey(h.key(), v, h.takeFinal)
}

// isRequested reports whether a provisional value passes at once, because the program has asked for early results or lateness. In strict
// time nothing else makes a result change.
func (h *Hold[T]) isRequested(s *stamp.Stamp) bool {
	return h.consumer != anyConsumer && s.Requested || h.consumer.isOperator() && h.op.Runtime.StrictTime()
}

func (h *Hold[T]) takeRequested(v T) error {
	at := h.op.Task.Timestamp()
	if h.inOrder {
		if err := h.endWaitsBefore(at); err != nil {
			return err
		}
	}
	if h.consumer == countWindow { // it would take a revision for a late record
		return h.passOn(v, at, 0)
	}
	return h.emit(v)
}

// takeFinal passes a final value on, unless it would overtake a held value of its key.
func (h *Hold[T]) takeFinal(v T) error {
	h.here.Enter()
	at := h.op.Task.Timestamp()
	previous, err := h.inputs.lastThrough(at)
	if err != nil {
		return err
	}
	if previous == nil || previous.Data[0] == passedOn {
		return h.emit(v)
	}
	return h.store(h.inputs.admitFinal(at), h.flagsOfLabel(), v)
}

func (h *Hold[T]) takeProvisional(v T) error {
	h.here.Enter()
	at := h.op.Task.Timestamp()
	a, err := h.inputs.Admit(at)
	if err != nil || a.Outdated {
		return err
	}
	var flags byte
	if a.Late || slices.ContainsFunc(a.Replaced, wasEmitted) {
		flags = revises
		h.noticeChange(at)
	}
	if !a.Provisional {
		return h.passOn(v, at, flags)
	}
	return h.store(&a, flags, v)
}

// wasEmitted reports whether the consumer has got some version of a held value.
func wasEmitted(in Input) bool { return in.Data[0] != 0 }

// store holds a value.
func (h *Hold[T]) store(a *Admission, flags byte, v T) error {
	data, err := h.codec.Encode([]byte{flags}, v)
	if err != nil {
		return fmt.Errorf("store a result until it is final: %w", err)
	}
	if err := h.inputs.Keep(a, data); err != nil {
		return err
	}
	return h.beginWait(a.input.Time)
}

func (h *Hold[T]) flagsOfLabel() byte {
	if MarkOf(h.op).IsRevision() {
		return revises
	}
	return 0
}

func (h *Hold[T]) beginWait(at int64) error {
	h.noticeWait(at)
	longest := h.op.Node.Flow.LongestWait
	if longest == resultflow.Forever {
		return nil
	}
	now := h.op.Runtime.ProcessingTime()
	now -= now % waitPrecision(longest)
	return Timer{Kind: waitTimer, Domain: slot.ProcessingTime, Time: now + longest}.About(at).Set(h.op)
}

// waitPrecision returns by how much a wait may be shorter, so that values share timers.
func waitPrecision(longest int64) int64 { return longest/100 + 1 }

func (h *Hold[T]) passOn(v T, at int64, flags byte) error {
	var mark Mark
	if flags&revises != 0 {
		mark = RevisionMark
	}
	return h.op.Task.Send(mark.Envelope(at), func() error { return h.emit(v) })
}

func (h *Hold[T]) onTimer(f chain.Firing) error {
	h.here.Enter()
	timer, err := ParseTimer(f.Timer)
	if err != nil {
		return err
	}
	withdrawn, final, err := h.inputs.OnTimer(&timer)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(withdrawn, wasEmitted) {
		h.noticeChange(withdrawn[0].Time)
	}
	waitEnds := timer.Kind == waitTimer && h.op.Node.Flow.LongestWait != resultflow.Forever // an earlier version may have had a limit
	if err := h.release(final); err != nil || !waitEnds {
		return err
	}
	if h.inOrder || h.ordersLanes {
		if err := h.endWaitsBefore(timer.Subject); err != nil {
			return err
		}
	}
	return h.endWaits(timer.Subject, timer.Subject)
}

// endWaitsBefore emits the key's values that would otherwise be overtaken by one with the given timestamp.
func (h *Hold[T]) endWaitsBefore(at int64) error {
	from := at
	for from > math.MinInt64 {
		previous, err := h.inputs.lastThrough(from - 1)
		if err != nil {
			return err
		}
		if previous == nil || previous.Data[0] == passedOn {
			break
		}
		from = previous.Time
	}
	if from == at {
		return nil
	}
	return h.endWaits(from, at-1)
}

// endWaits emits the held values in a range of time, even though they are still provisional. The state records that they were emitted.
func (h *Hold[T]) endWaits(from, to int64) error {
	held, err := h.inputs.Between(from, to)
	if err != nil {
		return err
	}
	for _, in := range held {
		if err := h.inputs.Replace(in, []byte{passedOn}); err != nil {
			return err
		}
	}
	return h.release(held)
}

// release emits held values. Each value is a unit that can fail separately.
func (h *Hold[T]) release(held []Input) error {
	for _, in := range held {
		if in.Data[0] == passedOn {
			continue
		}
		h.here.Enter()
		v, err := h.codec.Decode(in.Data[1:])
		if err != nil {
			return fmt.Errorf("read a provisional value: %w", err)
		}
		if h.unmark != nil && !wasEmitted(in) {
			h.unmark(&v)
		}
		_, err = h.op.RunUnit(func() error { return h.passOn(v, in.Time, in.Data[0]) }, func() (string, string, chain.Letter) {
			return "result", "a result of " + slot.ShownTime(in.Time), chain.Letter{"result": letterValue(v)}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func letterValue(v any) any {
	if row, ok := v.(interface{ ValueBytes() []byte }); ok {
		return chain.TypedValue("json", row.ValueBytes())
	}
	return v
}

// noticeWait tells the user the first time that final() holds a result which the clock has made due for another consumer.
func (h *Hold[T]) noticeWait(at int64) {
	const kind = "final-waits"
	rt := h.op.Runtime
	if h.consumer != anyConsumer || h.op.Node.Flow.LongestWait != resultflow.Forever || MarkOf(h.op)&requestedMark != 0 || rt.StrictTime() || rt.Noticed(h.op.UID, kind) {
		return
	}
	rt.Notice(h.op.UID, kind, fmt.Sprintf("the input or one of its partitions is silent, and final() holds a result of %s until newer records show that it is complete. "+
		"If the input stops, the last results wait for ever. To pass them on, give final() a longest wait", slot.ShownTime(at)))
}

// noticeChange tells the user that the longest wait of final() was too short.
func (h *Hold[T]) noticeChange(at int64) {
	if h.consumer == anyConsumer {
		h.op.Runtime.Notice(h.op.UID, "changed-after-wait", fmt.Sprintf("a result of %s changed after it had been passed on, so the output has its earlier "+
			"version too. To wait longer, raise or remove the longest wait of final()", slot.ShownTime(at)))
	}
}
