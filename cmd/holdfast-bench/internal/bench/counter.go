package bench

import (
	"sync/atomic"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

// counterUID is the uid of the operator that counts.
const counterUID = "counter"

// counterLine is what the counter says: one line when it begins to measure, one
// with its figures, and then it stays until it is ended.
type counterLine struct {
	Records    float64 `json:"records"`
	CPUSeconds float64 `json:"cpu_seconds"`
	Seconds    float64 `json:"seconds"`
	// AtMicros is since 1970, where the operator tells how far it is.
	AtMicros int64 `json:"at_us,omitempty"`
}

func (l counterLine) at() time.Time { return time.UnixMicro(l.AtMicros) }

// countByKey counts records in one ValueState.
type countByKey struct {
	state   *holdfast.ValueState[int64]
	counted *atomic.Int64
}

// Open implements holdfast.RichFunction.
func (c *countByKey) Open(ctx holdfast.RuntimeContext) (err error) {
	c.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: stateName})
	return err
}

// FlatMap implements holdfast.FlatMapFunction.
func (c *countByKey) FlatMap(_ string, _ holdfast.Collector[string]) error {
	n, err := c.state.Value()
	if err != nil {
		return err
	}
	c.counted.Add(1)
	return c.state.Update(n + 1)
}
