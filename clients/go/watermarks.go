package holdfast

import (
	"fmt"
	"math"
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
)

// TimestampAssigner returns the timestamp of a value, in milliseconds since 1970. recordTimestamp is the timestamp of the source
// record.
type TimestampAssigner[T any] func(value T, recordTimestamp int64) int64

// Never, passed to [WatermarkStrategy.WithQuiet], stops the clock from ever advancing event time.
const Never time.Duration = math.MaxInt64

// WatermarkStrategy says how a source derives its watermark: which timestamps the values have, and how far out of order the values
// may be. Create one with [ForBoundedOutOfOrderness] or [ForMonotonousTimestamps].
type WatermarkStrategy[T any] struct {
	assigner TimestampAssigner[T]
	settings chain.Watermarks
}

// ForBoundedOutOfOrderness returns a strategy for values that arrive out of order by at most the given duration.
func ForBoundedOutOfOrderness[T any](most time.Duration) WatermarkStrategy[T] {
	return WatermarkStrategy[T]{settings: chain.Watermarks{OutOfOrderness: most}}
}

// ForMonotonousTimestamps returns a strategy for values whose timestamps never decrease within a split.
func ForMonotonousTimestamps[T any]() WatermarkStrategy[T] { return WatermarkStrategy[T]{} }

// NoWatermarks returns the strategy of a source that has none, to which you can add a timestamp assigner. Files and tables then
// hold event time back until they are read, so none of their rows is late. Records of Kafka may be 5 seconds out of order.
func NoWatermarks[T any]() WatermarkStrategy[T] {
	return WatermarkStrategy[T]{settings: chain.NoWatermarks()}
}

// WithTimestampAssigner takes timestamps from the values instead of from the source records.
func (w WatermarkStrategy[T]) WithTimestampAssigner(assigner TimestampAssigner[T]) WatermarkStrategy[T] {
	w.assigner = assigner
	return w
}

// WithIdleness sets how long a split must have had no new records before it stops holding back the watermark. The default is 5
// seconds. A split that has unread records is never idle.
func (w WatermarkStrategy[T]) WithIdleness(after time.Duration) WatermarkStrategy[T] {
	w.settings.Idle = after
	return w
}

// WithQuiet sets how long all splits must have been idle before the clock closes the windows whose results can be replaced. The
// default is 10 seconds; [Never] turns this off.
func (w WatermarkStrategy[T]) WithQuiet(after time.Duration) WatermarkStrategy[T] {
	w.settings.Quiet = after
	return w
}

// WithWatermarkAlignment keeps the job's sources in the same group close together in event time: a subtask pauses reading while its
// watermark is more than maxDrift ahead of the slowest subtask in the group. This limits the state of windows and joins while a
// backlog is read. Subtasks do not wait for a source that is idle, or whose watermark has not moved for 10 seconds.
func (w WatermarkStrategy[T]) WithWatermarkAlignment(group string, maxDrift time.Duration) WatermarkStrategy[T] {
	w.settings.Group, w.settings.Drift = group, maxDrift
	return w
}

// EnableStrictTime lets only records advance event time, as in Flink; it sets pipeline.strict-time. Each window then has one
// result, but a partition without records keeps all windows open, unless the partition's source uses
// [WatermarkStrategy.WithIdleness].
//
// By default the clock also closes the windows whose results can be replaced, and later records revise those: see [Revision].
func (e *StreamExecutionEnvironment) EnableStrictTime() { e.job.StrictTime = true }

// SetMaxIdleLag sets how long final results and event-time timers wait for a silent partition while others deliver records. After
// that, the partition's records are late if they lag by more than this. SetMaxIdleLag sets pipeline.max-idle-lag, which is 5
// minutes by default.
func (e *StreamExecutionEnvironment) SetMaxIdleLag(lag time.Duration) {
	e.job.MaxIdleLag = lag
	if lag < time.Millisecond {
		e.job.Problem(fmt.Errorf("the max idle lag must be at least 1 ms, got %s", lag))
	}
}

// AssignTimestampsAndWatermarks sets the watermark strategy of a source. s must come from [FromSource], with at most [Map] and
// [Filter] in between. By default, a job uses the timestamps of the source records and allows them to be 5 seconds out of order.
func AssignTimestampsAndWatermarks[T any](s *DataStream[T], strategy WatermarkStrategy[T]) *DataStream[T] {
	chain.AssignWatermarks(s.stream, strategy.settings, strategy.assigner)
	return s
}
