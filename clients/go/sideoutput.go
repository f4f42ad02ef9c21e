package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// OutputTag names a side output: an additional output of an operator, which may have a different type than the main output.
type OutputTag[T any] struct {
	// ID must be unique within the operator.
	ID string
}

// GetSideOutput returns the stream of a side output. s is the operator's main output, and the operator's function must open the
// tag with [SideOutput].
func GetSideOutput[T, OUT any](s *DataStream[OUT], tag OutputTag[T]) *DataStream[T] {
	return &DataStream[T]{chain.GetSideOutput[T](s.stream, tag.ID)}
}

// SideOutput returns the collector for a side output, like Flink's Context.output. Call SideOutput in Open, with the same tag every
// time, and use the collector while processing a value.
func SideOutput[T any](ctx RuntimeContext, tag OutputTag[T]) (Collector[T], error) {
	c, err := chain.OpenSideOutput[T](ctx.operator(), tag.ID)
	if err != nil {
		return nil, err
	}
	return c, nil
}
