package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/chain"

// OutputTag names a side output of an operator, whose values are of another type than its main one.
type OutputTag[T any] struct {
	// ID is unique in the operator.
	ID string
}

// GetSideOutput is what an operator puts out under a tag: s is its main output, and its function has opened the tag with SideOutput.
func GetSideOutput[T, OUT any](s *DataStream[OUT], tag OutputTag[T]) *DataStream[T] {
	return &DataStream[T]{chain.GetSideOutput[T](s.stream, tag.ID)}
}

// SideOutput takes the values for a side output, while the function processes a value. It is called in Open, and in each Open with
// the same tags. It is Flink's Context.output.
func SideOutput[T any](ctx RuntimeContext, tag OutputTag[T]) (Collector[T], error) {
	c, err := chain.OpenSideOutput[T](ctx.operator(), tag.ID)
	if err != nil {
		return nil, err
	}
	return c, nil
}
