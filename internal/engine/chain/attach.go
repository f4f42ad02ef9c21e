package chain

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Attachment holds the operators that this program runs for the job of another program.
type Attachment struct {
	Graph     *Graph
	Job       string
	Nodes     []*Node
	Operators []*holdfastv1.AttachedOperator
}

// Arrived is a value from the job's program, with its encoded key. The key is valid until the current run ends.
type Arrived[T any] struct {
	Key   []byte
	Value T
}

// WithoutKey adapts the binding of a function that ignores keys to the values of an attached operator.
func WithoutKey[IN, OUT, F any](bind func(F, Emitter[OUT], Place) func(IN) error) func(F, Emitter[OUT], Place) Handler[Arrived[IN]] {
	return func(fn F, out Emitter[OUT], here Place) Handler[Arrived[IN]] {
		call := bind(fn, out, here)
		return Handler[Arrived[IN]]{Value: func(a Arrived[IN]) error { return call(a.Value) }}
	}
}

// AttachFunction adds an operator to an attachment. The job's assignments say where the operator's records come from and where they
// go.
func AttachFunction[IN, OUT, F any](job *Attachment, uid, kind, keyType string, fn F, bind func(F, Emitter[OUT], Place) Handler[Arrived[IN]]) {
	env := job.Graph
	in, to := PortableCodecs[IN, OUT](env, uid)
	if IsNilValue(fn) {
		env.Problem(fmt.Errorf("operator %q needs a function", uid))
		return
	}
	n := &Node{UID: uid, Name: kind + ": " + uid, Attached: true}
	open := OpenOnce(n, func(b *Builder, direct bool) (func(Arrived[IN]) error, error) {
		return build(b, direct, AttachedOutput[OUT](b, n, to), ArrivedKeys[IN](b.Runtime), Copy(fn), bind)
	})
	n.Inputs = []Edge{{
		KeyType: keyType,
		Show: func(value []byte) any {
			v, err := in.Deserialize(value)
			if err != nil {
				return value
			}
			return v
		},
		Receive: func(b *Builder) (func([]byte) error, error) {
			here := b.Place(uid)
			take, err := open(b, false)
			return func(value []byte) error {
				here.Enter()
				v, err := in.Deserialize(value)
				if err != nil {
					return fmt.Errorf("read a value of the job's program: %w", err)
				}
				return take(Arrived[IN]{b.Task.Run.Key(b.Task.Record), v})
			}, err
		},
	}}
	op := env.Planning(job.Job, uid, true)
	op.Fires = bind(fn, nil, Place{}).Timer != nil
	if err := DeclareStates(op, fn); err != nil {
		env.Problem(fmt.Errorf("operator %q: %w", uid, err))
	}
	if len(op.operatorStates) > 0 {
		env.Problem(fmt.Errorf("operator %q is attached to another program's job, so it cannot have operator state; use keyed state", uid))
	}
	job.Add(n, op, &holdfastv1.Elsewhere{InputType: in.Name, OutputType: to.Name})
}

// ArrivedKeys returns the keying of an attached operator, or nil if the operator's input has no keys.
func ArrivedKeys[T any](rt *slot.Runtime) *Keying[Arrived[T]] {
	for _, e := range rt.Inputs() {
		if e.GetPartitioning() == holdfastv1.Partitioning_PARTITIONING_HASH {
			return &Keying[Arrived[T]]{Partitioning: e.GetPartitioning(), Encode: func(dst []byte, a Arrived[T]) []byte { return append(dst, a.Key...) }}
		}
	}
	return nil
}

// Add registers an operator. `planned` is the Operator through which the operator's function declared its states.
func (a *Attachment) Add(n *Node, planned *Operator, types *holdfastv1.Elsewhere) {
	a.Nodes = append(a.Nodes, n)
	a.Operators = append(a.Operators, &holdfastv1.AttachedOperator{
		Uid: n.UID, Types: types, States: append(planned.States, planned.timerStates()...), KeyType: n.Inputs[0].KeyType,
	})
}

// AttachedOutput returns an output that sends each value on all edges which the job gives to an attached operator.
func AttachedOutput[T any](b *Builder, n *Node, serializer Serializer[T]) *Output[T] {
	out := &Output[T]{Node: n, Serializer: serializer}
	for _, e := range b.Runtime.Outputs() {
		out.consumers = append(out.consumers, consumer[T]{to: &Node{UID: e.GetOperatorUid()}, input: int(e.GetInput())})
	}
	return out
}
