package chain

import (
	"errors"
	"fmt"
)

// GetSideOutput returns a side output of the operator whose main output is s. The operator's function must open the side output
// with OpenSideOutput.
func GetSideOutput[T, OUT any](s *Stream[OUT], id string) *Stream[T] {
	n := s.Node
	if n == nil {
		s.Graph.Problem(fmt.Errorf("the side output %q belongs to one operator: get it before Union, Rebalance, Broadcast and PartitionCustom", id))
		n = &Node{}
	}
	if n.sides == nil {
		n.sides = map[string]any{}
	}
	side, ok := n.sides[id].(*Stream[T])
	if !ok {
		if n.sides[id] != nil {
			s.Graph.Problem(fmt.Errorf("the side output %q of operator %q is used with two different types; use one OutputTag for it", id, n.UID))
		}
		side = StreamOf[T](s.Graph, n)
		side.Out().side = true
		n.sides[id] = side
	}
	return side
}

// OpenSideOutput returns the collector of a side output. Call it while the operator's function is being opened.
func OpenSideOutput[T any](op *Operator, id string) (*SideCollector[T], error) {
	switch {
	case op.Opened:
		return nil, errors.New("a side output may be opened only in Open")
	case id == "":
		return nil, errors.New("a side output needs an ID")
	}
	c := &SideCollector[T]{op: op, emit: func(T) error { return nil }}
	op.sides = append(op.sides, sideOutput{id, func(b *Builder, stream any, direct bool, here Place) error {
		s, ok := stream.(*Stream[T])
		if !ok {
			return fmt.Errorf("the side output %q has values of type %T, but GetSideOutput was called with a tag of another type", id, *new(T))
		}
		emit, err := s.Parts[0].out.Connect(b, direct)
		c.emit = func(v T) error {
			if err := emit(v); err != nil {
				return err
			}
			here.Enter()
			return nil
		}
		return err
	}})
	return c, nil
}

// sideOutput is a side output that a function has opened. The `connect` field builds the downstream operators.
type sideOutput struct {
	id      string
	connect func(b *Builder, stream any, direct bool, here Place) error
}

// SideCollector emits values to a side output.
type SideCollector[T any] struct {
	op   *Operator
	emit Emitter[T]
}

// Collect emits a value. A downstream error is reported when the function returns.
func (c *SideCollector[T]) Collect(v T) {
	if c.op.sideError == nil {
		c.op.sideError = c.emit(v)
	}
}

// connectSides builds the operators after an operator's side outputs.
func (b *Builder) connectSides(op *Operator, n *Node, direct bool, here Place) error {
	for _, s := range op.sides {
		if stream := n.sides[s.id]; stream != nil {
			if err := s.connect(b, stream, direct, here); err != nil {
				return err
			}
		}
	}
	return nil
}

// withSides wraps `call` so that the wrapper also returns the failure of an operator downstream of a side output.
func withSides[T any](op *Operator, call func(T) error) func(T) error {
	if len(op.sides) == 0 || call == nil {
		return call
	}
	return func(v T) error {
		op.sideError = nil // a call that panicked did not clear the error
		if err := call(v); err != nil {
			return err
		}
		return op.sideError
	}
}

// checkSides returns an error if the job reads a side output that the function never opens.
func (n *Node) checkSides(op *Operator) error {
	opened := map[string]bool{}
	for _, s := range op.sides {
		if opened[s.id] {
			return fmt.Errorf("the function opens the side output %q twice", s.id)
		}
		opened[s.id] = true
	}
	for id := range n.sides {
		if !opened[id] {
			return fmt.Errorf("the function has no side output %q: open it with SideOutput in Open", id)
		}
	}
	return nil
}
