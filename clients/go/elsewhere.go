package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StateDescriptor is any descriptor of keyed state, such as a [ValueStateDescriptor].
type StateDescriptor interface {
	declaration() (*holdfastv1.StateDescriptor, error)
}

func (d ValueStateDescriptor[T]) declaration() (*holdfastv1.StateDescriptor, error) {
	s, err := d.Stored()
	return s.Descriptor, err
}

func (d ListStateDescriptor[T]) declaration() (*holdfastv1.StateDescriptor, error) {
	s, err := d.Stored()
	return s.Descriptor, err
}

func (d MapStateDescriptor[K, V]) declaration() (*holdfastv1.StateDescriptor, error) {
	s, err := d.Stored()
	return s.Descriptor, err
}

func (d ReducingStateDescriptor[T]) declaration() (*holdfastv1.StateDescriptor, error) {
	s, err := d.Stored()
	return s.Descriptor, err
}

func (d AggregatingStateDescriptor[IN, ACC, OUT]) declaration() (*holdfastv1.StateDescriptor, error) {
	s, err := d.Stored()
	return s.Descriptor, err
}

type timersDescriptor struct{}

func (timersDescriptor) declaration() (*holdfastv1.StateDescriptor, error) { return nil, nil }

// WithTimers allows the function in the other program to set timers. Pass it to [Elsewhere] with the state descriptors.
func WithTimers() StateDescriptor { return timersDescriptor{} }

// Elsewhere sends each value to a function in another program, written in any language, and returns the stream of the function's
// results:
//
//	scores := holdfast.Elsewhere[Score](holdfast.KeyBy(payments, Account), "scorer")
//
// The other program provides the function under the same uid, with [StreamExecutionEnvironment.Attach] (env.attach in Python). The
// job waits until that program has attached. Strings, []byte, bool, float64, integers (as int64) and proto messages are sent as
// they are; all other types are sent as JSON. The function can use the keyed states declared here. These states are kept when a new
// version of the other program takes over.
func Elsewhere[OUT, IN any](s Stream[IN], uid string, states ...StateDescriptor) *DataStream[OUT] {
	g := s.input().DataStream().Graph
	in, out := chain.PortableCodecs[IN, OUT](g, uid)
	results := chain.Elsewhere(functionInput(s.input(), uid), uid, in, out)
	n := results.Node
	for _, d := range states {
		if _, ok := d.(timersDescriptor); ok {
			n.States, n.Timed = append(n.States, chain.UserTimerStates()...), true
			continue
		}
		declared, err := d.declaration()
		g.Problem(chain.WrapElsewhere(uid, "state", err))
		n.States = append(n.States, declared)
	}
	return &DataStream[OUT]{results}
}
