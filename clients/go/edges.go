package holdfast

import (
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// output is what an operator puts out.
type output[T any] struct {
	node      *node
	consumers []consumer[T]
	// serializer is nil where the codec is derived.
	serializer TypeSerializer[T]
	// assigner makes timestamps from the values; nil: they keep those that they have.
	assigner TimestampAssigner[T]
}

// opener makes an operator, for each attempt anew, and what is behind it. direct tells that it is behind a stage already.
type opener[T any] func(b *builder, direct bool) (func(T) error, error)

// consumer is an input of an operator. Whether it is in the chain of the output is the node's decision.
type consumer[T any] struct {
	to    *node
	input int
	by    *keying[T]
	// partition names a subtask of so many; nil: the node finds one.
	partition func(v T, subtasks int) int
	open      opener[T]
	// abroad is set where another program takes the values.
	abroad *abroad[T]
}

// edge is an input of an operator as the job's graph has it.
type edge struct {
	from         *node
	partitioning holdfastv1.Partitioning
	// keyType is that of its keys, where it has any.
	keyType string
	// table is set if it carries the table of a join.
	table bool
	// receive makes what takes its records where they come from other subtasks; check tells whether they can.
	receive func(b *builder) (func(value []byte) error, error)
	check   func() error
	// show is a value for people.
	show func(value []byte) any
}

func (e *edge) keyed() bool {
	return e.partitioning == holdfastv1.Partitioning_PARTITIONING_HASH || e.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
}

// attach gives an operator a stream: each part of it is an input.
func attach[T any](s Stream[T], n *node, open opener[T]) {
	parts, by := s.stream().parts, s.keying()
	if len(parts) > 1 {
		open = once(n, open)
	}
	for _, p := range parts {
		in := edge{from: p.out.node, partitioning: p.partitioning, check: func() error {
			_, err := p.out.codec()
			return err
		}, show: func(value []byte) any {
			codec, err := p.out.codec()
			if err != nil {
				return value
			}
			v, err := codec.Decode(value)
			if err != nil {
				return value
			}
			return v
		}}
		if by != nil { // the key says where values go, whatever was said before
			in.partitioning, in.keyType, p.partition = by.partitioning, by.keyType, nil
		}
		in.receive = func(b *builder) (func([]byte) error, error) {
			codec, err := p.out.codec()
			if err != nil {
				return nil, err
			}
			here := b.place(n.uid)
			out, err := open(b, false)
			return func(value []byte) error {
				here.enter()
				v, err := codec.Decode(value)
				if err != nil {
					return fmt.Errorf("decode a value of %s: %w", p.out.node.uid, err)
				}
				return out(v)
			}, err
		}
		p.out.consumers = append(p.out.consumers, consumer[T]{to: n, input: len(n.inputs), by: by, partition: p.partition, open: open})
		n.inputs = append(n.inputs, in)
	}
}

// once makes an operator with several inputs once for an attempt. Inputs that are in its chain may come behind a stage or before
// one; so it is called behind one.
func once[T any](n *node, open opener[T]) opener[T] {
	type opened struct{ call, collect func(T) error }
	key := new(opened)
	return func(b *builder, direct bool) (func(T) error, error) {
		o, _ := b.shared[key].(*opened)
		if o == nil {
			head := n.uid == b.rt.OperatorUID()
			call, err := open(b, !head)
			if err != nil {
				return nil, err
			}
			if o = (&opened{call: call}); head {
				o.collect = call
			}
			b.shared[key] = o
		}
		if direct {
			return o.call, nil
		}
		if o.collect == nil {
			o.collect = unkeyed(b, false, o.call)
		}
		return o.collect, nil
	}
}

// connect makes what is behind an output, and passes each value to all of it.
func (o *output[T]) connect(b *builder, direct bool) (func(T) error, error) {
	var outs []func(T) error
	var chained []*node
	for _, c := range o.consumers {
		open, sent := c.open, false
		for _, e := range b.rt.Outputs() {
			if e.GetOperatorUid() == c.to.uid && int(e.GetInput()) == c.input {
				open = func(b *builder, direct bool) (func(T) error, error) { return o.send(b, c, e, direct) }
				sent, b.task.counts.senders[c.to.uid] = true, o.node.uid
			}
		}
		if !sent {
			chained = append(chained, c.to)
		}
		out, err := open(b, direct)
		if err != nil {
			return nil, err
		}
		outs = append(outs, out)
	}
	all := func(v T) error {
		for _, out := range outs {
			if err := out(v); err != nil {
				return err
			}
		}
		return nil
	}
	if len(outs) == 1 {
		all = outs[0]
	}
	if all = counting(b.task, o.node, chained, direct || b.hosted != nil, all); o.assigner == nil {
		return all, nil
	}
	if direct {
		return nil, fmt.Errorf("timestamps are assigned behind operator %q, which has state", o.node.uid)
	}
	b.rt.OwnTimestamps()
	return func(v T) error {
		b.task.run.SetTimestamp(b.task.record, o.assigner(v, b.task.timestamp()))
		return all(v)
	}, nil
}

// send makes what sends values to other subtasks.
func (o *output[T]) send(b *builder, c consumer[T], e *holdfastv1.EdgeId, direct bool) (func(T) error, error) {
	codec, err := o.codec()
	if c.abroad != nil {
		codec, err = c.abroad.codec, nil
	}
	if err != nil {
		return nil, fmt.Errorf("what operator %q puts out goes to other subtasks, and cannot: %w", o.node.uid, err)
	}
	here, out := b.place(c.to.uid), b.rt.EdgeOutput(e)
	key, room := []byte{}, []byte{}
	return unkeyed(b, direct, func(v T) error {
		here.enter()
		var k []byte
		if c.by != nil {
			key = c.by.encode(key[:0], v)
			if c.abroad != nil {
				if err := c.abroad.settleKey(key, c.by.keyType); err != nil {
					return err
				}
			}
			if err := b.rt.CheckKey(key); err != nil {
				return err
			}
			k = key
		}
		subtask := int32(slot.ToSubtask)
		if c.partition != nil {
			n := c.partition(v, int(e.GetParallelism()))
			if n < 0 || n >= int(e.GetParallelism()) {
				return fmt.Errorf("the partitioner returned %d, and there are %d subtasks, from 0 on", n, e.GetParallelism())
			}
			subtask = int32(n)
		}
		value, err := codec.Encode(room[:0], v)
		if err != nil {
			return fmt.Errorf("encode a value of %s: %w", o.node.uid, err)
		}
		if value != nil {
			room = value
		}
		return out.PutRow(k, value, b.task.timestamp(), subtask, b.task.origin())
	}), nil
}

// codec is for one goroutine.
func (o *output[T]) codec() (edgecodec.Codec[T], error) {
	if s := o.serializer; s != nil {
		return edgecodec.Codec[T]{Encode: s.Serialize, Decode: s.Deserialize}, nil
	}
	return edgecodec.New[T]()
}

// receivers make what takes the values of each edge on which records come from other subtasks.
func (n *node) receivers(b *builder) (takes []func(value []byte) error, err error) {
	for _, e := range b.rt.Inputs() {
		in := n.input(e)
		if in == nil {
			return nil, fmt.Errorf("this program has no input %d of operator %q", e.GetInput(), e.GetOperatorUid())
		}
		take, err := in.receive(b)
		if err != nil {
			return nil, err
		}
		takes = append(takes, take)
	}
	b.rt.ShowRecords(func(r Record) (key, value any) {
		in := n.input(b.rt.Inputs()[r.Partition])
		return keyValue(in.keyType, r.Key), in.show(r.Value)
	})
	return takes, nil
}

// receive makes the head of a chain whose records come from other subtasks.
func (n *node) receive(b *builder) (func(*slot.Run) (int, error), error) {
	takes, err := n.receivers(b)
	if err != nil {
		return nil, err
	}
	if g := b.task.guard; g != nil {
		return func(run *slot.Run) (int, error) {
			return g.collect(run, func(r Record) error { return takes[run.Input(b.task.record)](r.Value) })
		}, nil
	}
	return func(run *slot.Run) (int, error) {
		for i := range run.Len() {
			if i > 0 && b.rt.Attention() {
				return i, nil
			}
			b.task.record = i
			if err := takes[run.Input(i)](run.Value(i)); err != nil {
				return i, err
			}
		}
		return run.Len(), nil
	}, nil
}

// input is the input of an operator for an edge, nil if the program has none. One that runs here for the job of another program
// has one for all edges.
func (n *node) input(e *holdfastv1.EdgeId) *edge {
	switch {
	case e.GetOperatorUid() != n.uid:
		return nil
	case n.attached:
		return &n.inputs[0]
	case int(e.GetInput()) >= len(n.inputs):
		return nil
	}
	return &n.inputs[e.GetInput()]
}

// keyValue is an encoded key for people, nil for none.
func keyValue(keyType string, key []byte) any {
	var v any
	var err error
	switch {
	case key == nil:
		return nil
	case keyType == "int64":
		v, err = decodeKey[int64](key)
	case keyType == "float64":
		v, err = decodeKey[float64](key)
	case keyType == "bool":
		v, err = decodeKey[bool](key)
	default:
		return key
	}
	if err != nil {
		return key
	}
	return v
}

func decodeKey[K any](key []byte) (any, error) {
	c, err := statecodec.New[K]()
	if err != nil {
		return nil, err
	}
	return c.Decode(key)
}

// checkCrossing refuses values that cannot go to other subtasks where they may have to. Which chains there are the nodes decide
// (docs/exchange.md); here it is only reckoned to say early what would fail.
func (e *StreamExecutionEnvironment) checkCrossing() error {
	heads, errs := e.heads(func(n *node) bool { return (e.parallelismOf(n) > 1 || e.isAuto(n)) }), []error(nil)
	for _, n := range e.nodes {
		for i := range n.inputs {
			in := &n.inputs[i]
			if heads[n] != n || in.check == nil {
				continue
			}
			if err := in.check(); err != nil {
				errs = append(errs, fmt.Errorf("operator %q: what it puts out goes to other subtasks, those of %q, and cannot: %w; "+
					"change the type, or say how it is written with DataStream.Returns", in.from.uid, n.uid, err))
			}
		}
	}
	return errors.Join(errs...)
}

// heads are the operators with which the chain of each begins. apart tells whether one that gets its values by key has several subtasks.
func (e *StreamExecutionEnvironment) heads(apart func(*node) bool) map[*node]*node {
	heads := map[*node]*node{}
	for _, n := range e.nodes {
		heads[n] = n
		if len(n.inputs) == 0 {
			continue
		}
		head := heads[n.inputs[0].from]
		for i := range n.inputs {
			in := &n.inputs[i]
			chained := in.partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD || in.keyed()
			byKey := in.partitioning == holdfastv1.Partitioning_PARTITIONING_HASH && apart(n) || n.apart() || n.elsewhere != nil || in.from.elsewhere != nil
			if !chained || byKey || heads[in.from] != head || e.parallelismOf(in.from) != e.parallelismOf(n) {
				head = n
			}
		}
		heads[n] = head
	}
	return heads
}
