package holdfast

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TimestampAssigner makes the timestamp of a value, in ms since 1970. recordTimestamp is that of its record.
type TimestampAssigner[T any] func(value T, recordTimestamp int64) int64

// Never is for WithQuiet.
const Never time.Duration = math.MaxInt64

// defaultOutOfOrderness is that of sources for which the program says nothing.
const defaultOutOfOrderness = 5 * time.Second

// WatermarkStrategy says how a source tells the time: what timestamps its values have, and how late they may come.
// [ForBoundedOutOfOrderness] and [ForMonotonousTimestamps] make one.
type WatermarkStrategy[T any] struct {
	assigner                           TimestampAssigner[T]
	outOfOrderness, idle, quiet, drift time.Duration
	group                              string
}

// ForBoundedOutOfOrderness is for values that may be older than those before them, by at most so much.
func ForBoundedOutOfOrderness[T any](most time.Duration) WatermarkStrategy[T] {
	return WatermarkStrategy[T]{outOfOrderness: most}
}

// ForMonotonousTimestamps is for values of which none is older than the one before it in its split.
func ForMonotonousTimestamps[T any]() WatermarkStrategy[T] { return WatermarkStrategy[T]{} }

// WithTimestampAssigner takes timestamps from the values, and not from the records.
func (w WatermarkStrategy[T]) WithTimestampAssigner(assigner TimestampAssigner[T]) WatermarkStrategy[T] {
	w.assigner = assigner
	return w
}

// WithIdleness says how long a split must have been read to its end to hold back no time any more. It is 5 seconds, if
// nothing else is said. A split that still has records to read is never idle.
func (w WatermarkStrategy[T]) WithIdleness(after time.Duration) WatermarkStrategy[T] {
	w.idle = after
	return w
}

// WithQuiet says how long all splits must have been idle until time goes on by the clock, so that the last window closes,
// too. It is 10 seconds, if nothing else is said, and may be [Never].
func (w WatermarkStrategy[T]) WithQuiet(after time.Duration) WatermarkStrategy[T] {
	w.quiet = after
	return w
}

// WithWatermarkAlignment lets the subtasks of all sources of a job with this group wait for each other: one whose watermark is ahead
// of the slowest by more than maxDrift stops reading. That bounds what windows and joins keep while a backlog is read. Nobody waits
// for a source that is idle, or whose time has not moved for 10 seconds.
func (w WatermarkStrategy[T]) WithWatermarkAlignment(group string, maxDrift time.Duration) WatermarkStrategy[T] {
	w.group, w.drift = group, maxDrift
	return w
}

func (w WatermarkStrategy[T]) check() error {
	var errs []error
	for _, d := range []struct {
		what string
		d    time.Duration
	}{{"the out-of-orderness", w.outOfOrderness}, {"the idleness", w.idle}, {"the time until it is quiet", w.quiet}, {"the drift", w.drift}} {
		if d.d < 0 || d.d != Never && d.d%time.Millisecond != 0 {
			errs = append(errs, fmt.Errorf("%s must be whole milliseconds from 0 on, and is %s", d.what, d.d))
		}
	}
	return errors.Join(errs...)
}

func (w WatermarkStrategy[T]) proto() *holdfastv1.WatermarkStrategy {
	p := &holdfastv1.WatermarkStrategy{
		MaxOutOfOrdernessMs: uint64(w.outOfOrderness.Milliseconds()), IdleMs: uint64(w.idle.Milliseconds()), OwnTimestamps: w.assigner != nil,
		AlignmentGroup: w.group, MaxDriftMs: uint64(w.drift.Milliseconds()),
	}
	if p.NeverQuiet = w.quiet == Never; !p.NeverQuiet {
		p.QuietMs = uint64(w.quiet.Milliseconds())
	}
	return p
}

// EnableStrictTime lets only records move event time, as in Flink. Each window then has one result, but a silent partition holds all
// windows open, unless its source has WithIdleness. It is the key pipeline.strict-time.
//
// By default the clock closes windows too, and records that come afterwards revise their results: see [Revision].
func (e *StreamExecutionEnvironment) EnableStrictTime() { e.strictTime = true }

// SetMaxIdleLag sets how long a partition may be silent while others deliver, before closed windows stop being kept for its records.
// It is the key pipeline.max-idle-lag, and 5 minutes by default.
func (e *StreamExecutionEnvironment) SetMaxIdleLag(lag time.Duration) {
	if e.maxIdleLag = lag; lag < time.Millisecond {
		e.problem(fmt.Errorf("the max idle lag must be at least 1 ms, got %s", lag))
	}
}

// checkStrictTime refuses a cluster that has left strict time out of a job.
func checkStrictTime(spec, taken *holdfastv1.JobSpec) error {
	if !spec.GetStrictTime() || taken.GetStrictTime() {
		return nil
	}
	return &StatusError{Reason: holdfastv1.ErrorReason_ERROR_REASON_VERSION_NOT_SUPPORTED,
		Message: "the node is of an earlier release, which does not know strict time; upgrade all nodes first"}
}

// AssignTimestampsAndWatermarks says how time is told from a source. It stands right behind [FromSource], or behind [Map] and [Filter]
// that make the values of its records. Without it a job that needs time takes the timestamps of the records, which may be 5 seconds late.
func AssignTimestampsAndWatermarks[T any](s *DataStream[T], strategy WatermarkStrategy[T]) *DataStream[T] {
	src := s.op.sourceBefore()
	if src == nil || s.parts[0].partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD || s.isSide() {
		s.env.problem(errors.New("AssignTimestampsAndWatermarks stands behind FromSource, with nothing but Map and Filter between them: " +
			"a source knows how far its splits are read, and so what time it is"))
		return s
	}
	if err := strategy.check(); err != nil {
		s.env.problem(fmt.Errorf("the watermark strategy of source %q: %w", src.uid, err))
		return s
	}
	if src.watermarks != nil {
		s.env.problem(fmt.Errorf("the source %q has two watermark strategies", src.uid))
	}
	src.watermarks, src.assigns, s.parts[0].out.assigner = strategy.proto(), s.op, strategy.assigner
	return s
}

func (s *DataStream[T]) isSide() bool {
	for _, side := range s.op.sides {
		if side == any(s) {
			return true
		}
	}
	return false
}

// sourceBefore is the source whose records an operator turns into one value each, or none; nil if there is no such source.
func (n *node) sourceBefore() *node {
	for n != nil && n.source == nil {
		if !n.single || len(n.inputs) != 1 || n.inputs[0].partitioning != holdfastv1.Partitioning_PARTITIONING_FORWARD {
			return nil
		}
		n = n.inputs[0].from
	}
	return n
}

// checkAssigners refuses timestamps that are assigned where the source is not.
func (e *StreamExecutionEnvironment) checkAssigners() (errs []error) {
	heads := e.heads(func(*node) bool { return true })
	for _, n := range e.nodes {
		if n.assigns != nil && n.onNodes == nil && heads[n.assigns] != n {
			errs = append(errs, fmt.Errorf("timestamps are assigned behind operator %q: it has to be in the chain of its source %q, at the same parallelism", n.assigns.uid, n.uid))
		}
	}
	return errs
}

// addWatermarks lets every source of a job with time tell it.
func (e *StreamExecutionEnvironment) addWatermarks(operators []*holdfastv1.Operator) {
	if !slices.ContainsFunc(e.nodes, func(n *node) bool { return n.timed || n.watermarks != nil }) {
		return
	}
	for i, n := range e.nodes {
		if n.source == nil {
			continue
		}
		if operators[i].Watermarks = n.watermarks; n.watermarks == nil {
			operators[i].Watermarks = ForBoundedOutOfOrderness[any](defaultOutOfOrderness).proto()
		}
		for _, writes := range e.nodes {
			if to, ok := writes.sink.(*throughSink); ok && to.source == n.uid {
				operators[i].Watermarks.FollowsSink = writes.uid
			}
		}
	}
}
