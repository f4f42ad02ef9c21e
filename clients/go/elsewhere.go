package holdfast

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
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
	env := s.stream().env
	in, err := newAbroad[IN]()
	env.problem(wrapElsewhere(uid, "takes", err))
	out, err := newAbroad[OUT]()
	env.problem(wrapElsewhere(uid, "puts out", err))
	taken := elsewhere(s, uid, in, out)
	n := taken.op
	for _, d := range states {
		if _, ok := d.(timersDescriptor); ok {
			n.states, n.timed = append(n.states, timerStates()...), true
			continue
		}
		declared, err := d.declaration()
		env.problem(wrapElsewhere(uid, "has a state", err))
		n.states = append(n.states, declared)
	}
	return taken
}

// elsewhere adds the operator, without states.
func elsewhere[IN, OUT any](s Stream[IN], uid string, in *abroad[IN], out *abroad[OUT]) *DataStream[OUT] {
	env := s.stream().env
	n := env.add(&node{uid: uid, name: "Elsewhere: " + uid, elsewhere: &holdfastv1.Elsewhere{InputType: in.name, OutputType: out.name}})
	attach(s, n, func(*builder, bool) (func(IN) error, error) {
		return nil, fmt.Errorf("operator %q runs in another program", uid)
	})
	for i := range n.inputs {
		n.inputs[i].check = nil
	}
	for _, p := range s.stream().parts {
		for i := range p.out.consumers {
			if p.out.consumers[i].to == n {
				p.out.consumers[i].abroad = in
			}
		}
	}
	// What comes back has no key and goes to no subtask in particular. This program knows both, so it takes everything first.
	back := streamOf[OUT](env, n)
	back.parts[0].out.serializer = out
	taken := Map(back, uid+"-output", MapFunc[OUT, OUT](func(v OUT) (OUT, error) { return v, nil }))
	taken.op.ends, taken.op = true, n
	return taken
}

func wrapElsewhere(uid, what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("operator %q runs in another program, and %s what that may not understand: %w", uid, what, err)
}

// abroad writes and reads values as programs of any language do (docs/protocol.md, 14.9).
type abroad[T any] struct {
	name  string
	codec edgecodec.Codec[T]
}

func newAbroad[T any]() (*abroad[T], error) {
	c, err := statecodec.New[T]()
	a := &abroad[T]{c.Name, edgecodec.Codec[T]{Encode: c.Encode, Decode: c.Decode}}
	switch a.name {
	case "string":
		a.codec.Encode = func(dst []byte, v T) ([]byte, error) {
			at := len(dst)
			dst, err := c.Encode(dst, v)
			if err == nil && !utf8.Valid(dst[at:]) {
				err = errors.New("a string that is no UTF-8 cannot go to another program; []byte can")
			}
			return dst, err
		}
	case "json":
		a.codec.Decode = func(b []byte) (v T, err error) {
			err = json.Unmarshal(b, &v)
			return v, err
		}
	}
	return a, err
}

// Serialize implements TypeSerializer.
func (a *abroad[T]) Serialize(dst []byte, v T) ([]byte, error) { return a.codec.Encode(dst, v) }

// Deserialize implements TypeSerializer.
func (a *abroad[T]) Deserialize(b []byte) (T, error) { return a.codec.Decode(b) }

// settleKey gives equal numbers equal bytes. A key that equals nothing is refused.
func (a *abroad[T]) settleKey(key []byte, keyType string) error {
	if keyType != "float64" {
		return nil
	}
	switch f := math.Float64frombits(binary.LittleEndian.Uint64(key)); {
	case f != f:
		return errors.New("NaN cannot be a key")
	case f == 0:
		clear(key) // of -0, too
	}
	return nil
}
