package provisional

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// Wait says how long an operator holds provisional values.
type Wait struct {
	// Longest is the maximum wait in wall-clock time. If it is 0, there is no limit.
	Longest time.Duration
	// ForSink is set if the operator precedes an append-only sink. The longest wait is then the job's max-idle-lag, and requested
	// results pass through immediately.
	ForSink bool
}

// Final adds an operator that emits each value once, when the value can no longer be withdrawn (rule U5). `codec` returns the codec
// with which the operator stores provisional values.
func Final[T any](s *chain.Stream[T], uid string, wait Wait, codec func(*chain.Operator) (statecodec.Codec[T], error)) *chain.Stream[T] {
	if wait.Longest < 0 || wait.Longest%time.Millisecond != 0 {
		s.Graph.Problem(fmt.Errorf("the longest wait of operator %q must be whole milliseconds and not negative, got %s", uid, wait.Longest))
	}
	by := &chain.Keying[T]{Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH, KeyType: "bytes", ByOrigin: true}
	fn := &holding[T]{graph: s.Graph, wait: wait, newCodec: codec}
	out := chain.Operate(&chain.KeyedStream[[]byte, T]{Base: s, By: by}, uid, "Final", fn, func(h *holding[T], emit chain.Emitter[T], here chain.Place) chain.Handler[T] {
		h.emit, h.here = emit, here
		return chain.Handler[T]{Value: h.take, Timer: h.onTimer}
	})
	out.Node.BuiltIn = &chain.BuiltIn{Hold: &holdfastv1.Hold{LongestWaitMs: uint64(wait.Longest.Milliseconds()), Implicit: wait.ForSink}}
	out.Node.Ends = true
	out.Out().Serializer = s.Out().Serializer
	return out
}

// Flags in the first byte of a held value.
const (
	// passedOn marks a value that was emitted because its maximum wait expired. No data follows this flag.
	passedOn = 1
	// `revises` is set if an earlier version of the value was emitted.
	revises = 2
)

// `holding` implements the operator that Final adds.
type holding[T any] struct {
	graph    *chain.Graph
	wait     Wait
	newCodec func(*chain.Operator) (statecodec.Codec[T], error)

	op     *chain.Operator
	time   *chain.TimerService
	codec  statecodec.Codec[T]
	inputs *Inputs
	emit   chain.Emitter[T]
	here   chain.Place
}

// Open declares the state.
func (h *holding[T]) Open(op *chain.Operator) (err error) {
	h.op, h.time = op, op.Timers()
	UseDataTime(op)
	if h.wait.ForSink {
		h.wait.Longest = cmp.Or(h.graph.MaxIdleLag, resultflow.DefaultMaxIdleLag)
	}
	if h.codec, err = h.newCodec(op); err != nil {
		return err
	}
	h.inputs, err = OpenInputs(op)
	return err
}

func (h *holding[T]) take(v T) error {
	label := h.op.Task.Label()
	s := label.GetStamp()
	if s == nil || s.Requested && h.wait.ForSink {
		return h.emit(v)
	}
	h.here.Enter()
	defer func() { h.op.Current = nil }()
	if err := h.op.Use(chain.OriginKey(s)); err != nil {
		return err
	}
	at := h.time.Timestamp()
	a, err := h.inputs.Admit(at)
	if err != nil || a.Outdated {
		return err
	}
	var flags byte
	if a.Late || slices.ContainsFunc(a.Replaced, func(in Input) bool { return in.Data[0] != 0 }) {
		flags = revises
		h.noticeChange(at)
	}
	if a.Provisional {
		if held, err := h.hold(&a, flags, v); held || err != nil {
			return err
		}
	}
	return h.passOn(v, at, flags)
}

// `hold` stores a value, and reports whether there was room.
func (h *holding[T]) hold(a *Admission, flags byte, v T) (bool, error) {
	data, err := h.codec.Encode([]byte{flags}, v)
	if err != nil {
		return false, fmt.Errorf("store a provisional value: %w", err)
	}
	kept, err := h.inputs.Keep(a, data)
	if !kept || err != nil {
		return kept, err
	}
	if h.wait.Longest == 0 {
		h.noticeWait(a.input.Time)
		return true, nil
	}
	longest, now := h.wait.Longest.Milliseconds(), h.time.CurrentProcessingTime()
	now -= now % (longest/100 + 1) // round down, so that values share timers
	return true, Timer{Kind: waitTimer, Domain: slot.ProcessingTime, Time: now + longest}.About(a.input.Time).Set(h.op)
}

func (h *holding[T]) passOn(v T, at int64, flags byte) error {
	var mark Mark
	if flags&revises != 0 {
		mark = RevisionMark
	}
	return h.op.Task.Send(mark.Envelope(at), func() error { return h.emit(v) })
}

func (h *holding[T]) onTimer(f chain.Firing) error {
	h.here.Enter()
	timer, err := ParseTimer(f.Timer)
	if err != nil {
		return err
	}
	withdrawn, final, err := h.inputs.OnTimer(&timer)
	if err != nil {
		return err
	}
	for _, in := range withdrawn {
		if in.Data[0] != 0 {
			h.noticeChange(in.Time)
		}
	}
	if err := h.release(final); err != nil {
		return err
	}
	if timer.Kind == waitTimer {
		return h.endWait(timer.Subject)
	}
	return nil
}

// endWait emits the held values of one timestamp, even though they are still provisional. The state records that those values were
// emitted.
func (h *holding[T]) endWait(at int64) error {
	held, err := h.inputs.Between(at, at)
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

// `release` emits held values. Each value is a unit that can fail separately.
func (h *holding[T]) release(held []Input) error {
	for _, in := range held {
		if in.Data[0] == passedOn {
			continue
		}
		h.here.Enter()
		v, err := h.codec.Decode(in.Data[1:])
		if err != nil {
			return fmt.Errorf("read a provisional value: %w", err)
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

// noticeWait warns the user the first time that a result has to wait because the result's window was closed by the clock and not by
// the data.
func (h *holding[T]) noticeWait(at int64) {
	const kind = "final-waits"
	if h.op.Task.Label().GetStamp().Requested || h.op.Runtime.StrictTime() || h.op.Runtime.Noticed(h.op.UID, kind) {
		return
	}
	h.op.Runtime.Notice(h.op.UID, kind, fmt.Sprintf("the input has paused, and final() holds a result of %s until newer records show that it is complete. "+
		"If the input stops, the last results wait for ever. To pass them on, give final() a longest wait", slot.ShownTime(at)))
}

func (h *holding[T]) noticeChange(at int64) {
	remedy := "To wait longer, raise or remove the longest wait of final()"
	if h.wait.ForSink {
		remedy = "To wait longer, raise pipeline.max-idle-lag, or put final() before the sink"
	}
	h.op.Runtime.Notice(h.op.UID, "changed-after-wait", fmt.Sprintf("a result of %s changed after it had been passed on, so the output has its earlier version too. %s",
		slot.ShownTime(at), remedy))
}
