package holdfast

import (
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// StateDescriptor is any of the descriptors of keyed state.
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

// WithTimers stands among the states that are declared with [Elsewhere], and lets the function have timers.
func WithTimers() StateDescriptor { return timersDescriptor{} }

// Elsewhere gives each value to a function that another program has, in any language, and goes on with what that puts out:
//
//	scores := holdfast.Elsewhere[Score](holdfast.KeyBy(payments, Account), "scorer")
//
// The other program attaches its function to the job, by the uid ([StreamExecutionEnvironment.Attach], in Python env.attach).
// Until one has, the job waits. Programs of several languages read and write strings, []byte, bool, float64, integers as int64,
// proto messages, and everything else as JSON. The function has the keyed states that are declared here, which stay when
// another version of its program takes its place.
func Elsewhere[OUT, IN any](s Stream[IN], uid string, states ...StateDescriptor) *DataStream[OUT] {
	g := s.input().DataStream().Graph
	in, out := chain.PortableCodecs[IN, OUT](g, uid)
	results := chain.Elsewhere(s.input(), uid, in, out)
	n := results.Node
	for _, d := range states {
		if _, ok := d.(timersDescriptor); ok {
			n.States, n.Timed = append(n.States, chain.UserTimerStates()...), true
			continue
		}
		declared, err := d.declaration()
		g.Problem(chain.WrapElsewhere(uid, "has a state", err))
		n.States = append(n.States, declared)
	}
	return &DataStream[OUT]{results}
}
