package holdfast

import (
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// TimestampAssigner makes the timestamp of a value, in ms since 1970. recordTimestamp is that of its record.
type TimestampAssigner[T any] func(value T, recordTimestamp int64) int64

// Never is for WithQuiet.
const Never time.Duration = math.MaxInt64

// WatermarkStrategy says how a source tells the time: what timestamps its values have, and how late they may come.
// [ForBoundedOutOfOrderness] and [ForMonotonousTimestamps] make one.
type WatermarkStrategy[T any] struct {
	assigner TimestampAssigner[T]
	settings chain.Watermarks
}

// ForBoundedOutOfOrderness is for values that may be older than those before them, by at most so much.
func ForBoundedOutOfOrderness[T any](most time.Duration) WatermarkStrategy[T] {
	return WatermarkStrategy[T]{settings: chain.Watermarks{OutOfOrderness: most}}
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
	w.settings.Idle = after
	return w
}

// WithQuiet says how long all splits must have been idle until time goes on by the clock, so that the last window closes,
// too. It is 10 seconds, if nothing else is said, and may be [Never].
func (w WatermarkStrategy[T]) WithQuiet(after time.Duration) WatermarkStrategy[T] {
	w.settings.Quiet = after
	return w
}

// WithWatermarkAlignment lets the subtasks of all sources of a job with this group wait for each other: one whose watermark is ahead
// of the slowest by more than maxDrift stops reading. That bounds what windows and joins keep while a backlog is read. Nobody waits
// for a source that is idle, or whose time has not moved for 10 seconds.
func (w WatermarkStrategy[T]) WithWatermarkAlignment(group string, maxDrift time.Duration) WatermarkStrategy[T] {
	w.settings.Group, w.settings.Drift = group, maxDrift
	return w
}

// EnableStrictTime lets only records move event time, as in Flink. Each window then has one result, but a silent partition holds all
// windows open, unless its source has WithIdleness. It is the key pipeline.strict-time.
//
// By default the clock closes windows too, and records that come afterwards revise their results: see [Revision].
func (e *StreamExecutionEnvironment) EnableStrictTime() { e.job.StrictTime = true }

// SetMaxIdleLag sets how long a partition may be silent while others deliver, before closed windows stop being kept for its records.
// It is the key pipeline.max-idle-lag, and 5 minutes by default.
func (e *StreamExecutionEnvironment) SetMaxIdleLag(lag time.Duration) {
	if e.job.MaxIdleLag = lag; lag < time.Millisecond {
		e.job.Problem(fmt.Errorf("the max idle lag must be at least 1 ms, got %s", lag))
	}
}

// AssignTimestampsAndWatermarks says how time is told from a source. It stands right behind [FromSource], or behind [Map] and [Filter]
// that make the values of its records. Without it a job that needs time takes the timestamps of the records, which may be 5 seconds late.
func AssignTimestampsAndWatermarks[T any](s *DataStream[T], strategy WatermarkStrategy[T]) *DataStream[T] {
	chain.AssignWatermarks(s.stream, strategy.settings, strategy.assigner)
	return s
}
