package holdfast

import (
	"fmt"
	"reflect"

	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Attached is a job of another program, some of whose operators run in this one.
type Attached struct {
	env       *StreamExecutionEnvironment
	job       string
	nodes     []*node
	operators []*holdfastv1.AttachedOperator
}

// Attach gives functions to a job that another program submits, or will, for the operators that it declares with [Elsewhere]:
//
//	job := env.Attach("fraud")
//	holdfast.AttachMap(job, "scorer", score)
//	err := job.Execute(ctx)
//
// Nothing of env counts for the job but how the cluster is reached: settings and checkpoints are those of its program.
func (e *StreamExecutionEnvironment) Attach(job string) *Attached { return &Attached{env: e, job: job} }

// AttachMap gives fn to an operator of a job. See [Map] for what a function may be, and [Elsewhere] for the types.
func AttachMap[IN, OUT any](job *Attached, uid string, fn MapFunction[IN, OUT]) {
	attachFunction(job, uid, "Map", "", fn, withoutKey(mapping[IN, OUT]))
}

// AttachFlatMap is AttachMap for a function that puts out any number of values.
func AttachFlatMap[IN, OUT any](job *Attached, uid string, fn FlatMapFunction[IN, OUT]) {
	attachFunction(job, uid, "FlatMap", "", fn, withoutKey(flatMapping[IN, OUT]))
}

// AttachProcess is AttachFlatMap for a function that is told the key, which the job's program has made. With OnTimer ([TimerFunction]) it
// has timers, if the job declares them ([WithTimers]).
func AttachProcess[K Key, IN, OUT any](job *Attached, uid string, fn KeyedProcessFunction[K, IN, OUT]) {
	decode := keyDecoder[K]()
	attachFunction(job, uid, "KeyedProcess", statecodec.KeyType[K](), fn, func(fn KeyedProcessFunction[K, IN, OUT], out emitter[OUT], here place) handler[arrived[IN]] {
		c := &collector[OUT]{emit: out, here: here}
		return handler[arrived[IN]]{timer: onTimer[K](fn, c), value: func(a arrived[IN]) error {
			key, err := decode(a.key)
			if err != nil {
				return fmt.Errorf("decode the key: %w", err)
			}
			c.begin()
			return c.end(fn.ProcessElement(a.value, key, c))
		}}
	})
}

// arrived is a value from the program of the job, with its key. That is of the run in hand.
type arrived[T any] struct {
	key   []byte
	value T
}

func withoutKey[IN, OUT, F any](bind func(F, emitter[OUT], place) func(IN) error) func(F, emitter[OUT], place) handler[arrived[IN]] {
	return func(fn F, out emitter[OUT], here place) handler[arrived[IN]] {
		call := bind(fn, out, here)
		return handler[arrived[IN]]{value: func(a arrived[IN]) error { return call(a.value) }}
	}
}

// attachFunction adds an operator without a graph around it: where its records come from and go to, the job says.
func attachFunction[IN, OUT, F any](job *Attached, uid, kind, keyType string, fn F, bind func(F, emitter[OUT], place) handler[arrived[IN]]) {
	env := job.env
	in, err := newAbroad[IN]()
	env.problem(wrapElsewhere(uid, "takes", err))
	to, err := newAbroad[OUT]()
	env.problem(wrapElsewhere(uid, "puts out", err))
	if isNilValue(fn) {
		env.problem(fmt.Errorf("operator %q needs a function", uid))
		return
	}
	n := &node{uid: uid, name: kind + ": " + uid, attached: true}
	open := once(n, func(b *builder, direct bool) (func(arrived[IN]) error, error) {
		out := &output[OUT]{node: n, serializer: to}
		for _, e := range b.rt.Outputs() {
			out.consumers = append(out.consumers, consumer[OUT]{to: &node{uid: e.GetOperatorUid()}, input: int(e.GetInput())})
		}
		return build(b, direct, out, arrivedKeys[IN](b.rt), instance(fn), bind)
	})
	n.inputs = []edge{{
		keyType: keyType,
		show: func(value []byte) any {
			v, err := in.Deserialize(value)
			if err != nil {
				return value
			}
			return v
		},
		receive: func(b *builder) (func([]byte) error, error) {
			here := b.place(uid)
			take, err := open(b, false)
			return func(value []byte) error {
				here.enter()
				v, err := in.Deserialize(value)
				if err != nil {
					return fmt.Errorf("read a value of the job's program: %w", err)
				}
				return take(arrived[IN]{b.task.run.Key(b.task.record), v})
			}, err
		},
	}}
	job.nodes = append(job.nodes, n)
	op := &operatorContext{jobName: job.job, uid: uid, keyed: true, log: env.log.With("operator", uid)}
	op.fires = bind(fn, nil, place{}).timer != nil
	if err := plan(op, fn); err != nil {
		env.problem(fmt.Errorf("operator %q: %w", uid, err))
	}
	if len(op.operatorStates) > 0 {
		env.problem(fmt.Errorf("operator %q runs in another program than its job, and can have keyed state only", uid))
	}
	job.operators = append(job.operators, &holdfastv1.AttachedOperator{
		Uid: uid, Types: &holdfastv1.Elsewhere{InputType: in.name, OutputType: to.name}, States: append(op.states, op.timerStates()...), KeyType: keyType,
	})
}

// arrivedKeys is nil where the job gives the operator no keys.
func arrivedKeys[T any](rt *slot.Runtime) *keying[arrived[T]] {
	for _, e := range rt.Inputs() {
		if e.GetPartitioning() == holdfastv1.Partitioning_PARTITIONING_HASH {
			return &keying[arrived[T]]{partitioning: e.GetPartitioning(), encode: func(dst []byte, a arrived[T]) []byte { return append(dst, a.key...) }}
		}
	}
	return nil
}

// keyDecoder reads what KeyEncoder has written.
func keyDecoder[K Key]() func([]byte) (K, error) {
	if t := reflect.TypeFor[K](); t.Kind() == reflect.Slice {
		return func(b []byte) (K, error) {
			return reflect.ValueOf(append([]byte{}, b...)).Convert(t).Interface().(K), nil
		}
	}
	c, err := statecodec.New[K]()
	if err != nil {
		return func([]byte) (k K, _ error) { return k, err }
	}
	return c.Decode
}
