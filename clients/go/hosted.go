package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/hosted"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// hostedEnvironment builds and runs the job of a program in the simple mode, inside a node. It touches nothing of the process: no
// variable, file or signal.
type hostedEnvironment struct {
	env      *StreamExecutionEnvironment
	attached *Attached
}

// Hosted is for package runner, which has an interface for what it returns.
func Hosted(o *hosted.Options) any {
	e := &StreamExecutionEnvironment{
		addresses: []string{hosted.Address}, log: o.Logger, hosted: o, checkpoint: &holdfastv1.CheckpointConfig{}, writers: map[io.Writer]*lineWriter{},
	}
	e.readSettings(o.Getenv, o.Configuration)
	e.jobName, e.processID, e.submission.release = cmp.Or(e.jobName, o.JobName), cmp.Or(e.processID, o.ProcessID), cmp.Or(e.submission.release, o.Release)
	if o.OwnParallelism {
		e.parallelism = cmp.Or(int(e.defaults.job.Parallelism), AutoParallelism)
	}
	if o.Admitted {
		e.submission.fresh, e.submission.replaces = false, 0 // these count for one generation, which the program has had
		e.health.standsBy(false)                             // it is ready as it was: the loss of a node is none of its faults
	}
	e.problem(within("state.working-copy.size in the simple mode", e.copyBytes, 0, hosted.MaxWorkingCopy))
	for _, n := range e.defaults.notes {
		e.log.Warn("configuration: " + n)
	}
	return &hostedEnvironment{env: e, attached: e.Attach(e.jobName)}
}

// Environment is for what a plan has in common with any program.
func (h *hostedEnvironment) Environment() *StreamExecutionEnvironment { return h.env }

// JobName is the one that counts.
func (h *hostedEnvironment) JobName() string { return h.env.jobName }

// Ready is the answer for readiness probes. Any goroutine may ask.
func (h *hostedEnvironment) Ready() bool { return h.env.health.ready() }

// settle gives the operator of a stream what the plan says of it.
func (h *hostedEnvironment) settle(step hosted.Step, s *DataStream[hosted.Row]) *DataStream[hosted.Row] {
	h.settleNode(step, s.op)
	return s.Returns(hosted.Rows{})
}

func (h *hostedEnvironment) settleNode(step hosted.Step, n *node) {
	n.name, n.startsChain = cmp.Or(step.Name, n.name), step.NewChain && n.source == nil
	if step.Parallelism != 0 {
		h.env.set(n, "parallelism", step.Parallelism, func(n *node) { n.parallelism, n.ends = step.Parallelism, false })
	}
	if step.MaxParallelism != 0 {
		h.env.set(n, "max parallelism", step.MaxParallelism, func(n *node) { n.maxParallel = step.MaxParallelism })
	}
}

// Source adds a source. reader makes what turns the records of one attempt into rows.
func (h *hostedEnvironment) Source(step hosted.Step, src source.Source, reader func() func(*slot.Run, int) hosted.Row) *DataStream[hosted.Row] {
	n := h.env.add(&node{uid: step.UID, name: "Source: " + step.UID, source: src})
	s := streamOf[hosted.Row](h.env, n)
	n.buildTake = func(b *builder) (func(int) error, error) {
		here, read := b.place(n.uid), reader()
		if n.table {
			b.rt.LoadsTable()
		}
		out, err := s.parts[0].out.connect(b, true)
		return func(i int) error {
			here.enter()
			return out(read(b.task.run, i))
		}, err
	}
	return h.settle(step, s)
}

// KeyBy keys a stream by the keys of its rows, which are of a type.
func (h *hostedEnvironment) KeyBy(s *DataStream[hosted.Row], keyType string, p holdfastv1.Partitioning) *KeyedStream[string, hosted.Row] {
	return &KeyedStream[string, hosted.Row]{base: s, selector: func(r hosted.Row) string { return string(r.Key) }, by: rowKeys(keyType, p)}
}

func rowKeys(keyType string, p holdfastv1.Partitioning) *keying[hosted.Row] {
	return &keying[hosted.Row]{partitioning: p, keyType: keyType, encode: func(dst []byte, r hosted.Row) []byte { return append(dst, r.Key...) }}
}

// Function adds a function with one or two arguments, and returns its outputs of these numbers, which rise; others are nil.
func (h *hostedEnvironment) Function(step hosted.Step, fn *hosted.Function, arguments []Stream[hosted.Row], wanted []uint32) (streams []*DataStream[hosted.Row]) {
	n := h.env.add(&node{uid: step.UID, name: "Function: " + step.UID, ends: fn.Sink, writes: fn.Sink})
	if fn.Sink {
		n.name = "Sink: " + step.UID
	}
	h.settleNode(step, n)
	n.single = len(fn.OperatorStates) == 0 && !fn.Snapshots
	n.plan = func(op *operatorContext) error {
		_, _, err := declare(op, fn)
		return err
	}
	var outputs []*output[hosted.Row]
	for _, number := range wanted {
		s := streamOf[hosted.Row](h.env, n).Returns(hosted.Rows{})
		streams = append(append(streams, make([]*DataStream[hosted.Row], int(number)-len(streams))...), s)
		outputs = append(append(outputs, make([]*output[hosted.Row], int(number)-len(outputs))...), s.parts[0].out)
	}
	for i, in := range arguments {
		attach(in, n, func(b *builder, _ bool) (_ func(hosted.Row) error, err error) {
			c, _ := b.shared[fn].(*called)
			if c == nil {
				if c, err = openCalled(b, n, fn, n.keyed(), outputs); err != nil {
					return nil, err
				}
				b.shared[fn] = c
			}
			return c.argument(b, i, in.keying() != nil), nil
		})
	}
	if fn.AssignsTimestamps {
		h.assign(n)
	}
	return streams
}

// assign lets the source before a function tell the time by the timestamps of its output.
func (h *hostedEnvironment) assign(n *node) {
	src := n.sourceBefore()
	switch {
	case src == nil:
		h.env.problem(fmt.Errorf("operator %q assigns timestamps: it must come after a source, with nothing but functions without state between them, "+
			"since a source knows how far its splits are read, and so what time it is", n.uid))
		return
	case src.assigns != nil && src.assigns != src:
		h.env.problem(fmt.Errorf("the timestamps of source %q are assigned twice", src.uid))
	case src.watermarks == nil:
		src.watermarks = ForBoundedOutOfOrderness[any](defaultOutOfOrderness).proto()
	}
	src.watermarks.OwnTimestamps, src.assigns = true, n
}

// Sink adds a sink.
func (h *hostedEnvironment) Sink(step hosted.Step, in *DataStream[hosted.Row], to sink.Sink, serialize Serializer[hosted.Row]) {
	SinkTo(in, step.UID, to, serialize)
	h.settleNode(step, h.env.nodes[len(h.env.nodes)-1])
}

// abroadRows has the values of rows as those of a type.
func abroadRows(typ string) *abroad[hosted.Row] {
	return &abroad[hosted.Row]{typ, edgecodec.Codec[hosted.Row]{
		Encode: func(dst []byte, r hosted.Row) ([]byte, error) { return append(dst, r.Value...), checkNumber(typ, r) },
		Decode: func(b []byte) (hosted.Row, error) { return hosted.Row{Value: b}, nil },
	}}
}

// Elsewhere adds an operator that another program runs.
func (h *hostedEnvironment) Elsewhere(step hosted.Step, in Stream[hosted.Row], types *holdfastv1.Elsewhere, states []*holdfastv1.StateDescriptor, timers bool) *DataStream[hosted.Row] {
	out := elsewhere(in, step.UID, abroadRows(types.GetInputType()), abroadRows(types.GetOutputType()))
	if out.op.states, out.op.timed = states, timers; timers {
		out.op.states = slices.Concat(states, timerStates())
	}
	return h.settle(step, out)
}

// Attach gives a function to an operator of another program's job.
func (h *hostedEnvironment) Attach(uid string, fn *hosted.Function, types *holdfastv1.Elsewhere, keyType string) {
	n := &node{uid: uid, name: "Function: " + uid, attached: true}
	open := once(n, func(b *builder, _ bool) (func(hosted.Row) error, error) {
		out := &output[hosted.Row]{node: n, serializer: abroadRows(types.GetOutputType())}
		for _, e := range b.rt.Outputs() {
			out.consumers = append(out.consumers, consumer[hosted.Row]{to: &node{uid: e.GetOperatorUid()}, input: int(e.GetInput())})
		}
		keyed := arrivedKeys[hosted.Row](b.rt) != nil
		c, err := openCalled(b, n, fn, keyed, []*output[hosted.Row]{out})
		if err != nil {
			return nil, err
		}
		return c.argument(b, 0, keyed), nil
	})
	n.inputs = []edge{{keyType: keyType, show: func(value []byte) any { return value }, receive: func(b *builder) (func([]byte) error, error) {
		take, err := open(b, true)
		return func(value []byte) error { return take(hosted.Row{Key: b.task.run.Key(b.task.record), Value: value}) }, err
	}}}
	op := &operatorContext{jobName: h.env.jobName, uid: uid, keyed: true}
	if _, _, err := declare(op, fn); err != nil {
		h.env.problem(fmt.Errorf("operator %q: %w", uid, err))
	}
	h.attached.nodes = append(h.attached.nodes, n)
	h.attached.operators = append(h.attached.operators, &holdfastv1.AttachedOperator{Uid: uid, Types: types, States: append(op.states, op.timerStates()...), KeyType: keyType})
}

// Execute is [StreamExecutionEnvironment.Execute], or [Attached.Execute] where functions were attached.
func (h *hostedEnvironment) Execute(ctx context.Context) error {
	if len(h.attached.nodes) > 0 {
		if err := h.attached.check(); err != nil {
			return err
		}
		return h.attached.serve(ctx)
	}
	spec, err := h.env.spec(h.env.jobName)
	if err != nil {
		return &programError{err}
	}
	return h.env.execute(ctx, spec, h.env.hosted.StandsBy)
}

// ExecuteSources runs the sources for a job that its program has submitted. Their rows go out on the edges that the job has, as they are.
func (h *hostedEnvironment) ExecuteSources(ctx context.Context, jobID string, slots int, readers []func() func(*slot.Run, int) hosted.Row) error {
	e := h.env
	if err := errors.Join(e.problems...); err != nil {
		return &programError{err}
	}
	for i, n := range e.nodes {
		n.buildTake = func(b *builder) (func(int) error, error) {
			return counting(b.task, n, nil, true, passOn(b, b.place(n.uid), readers[i]())), nil
		}
	}
	e.slots = 0 // the variable is about the slots of the program itself
	e.health.admitted()
	r := &jobReport{env: e, addresses: slot.NewAddresses(e.addresses), jobID: jobID, busy: new(atomic.Int32), looksAtSizes: new(atomic.Bool)}
	return e.runSlots(ctx, &holdfastv1.JobSpec{Name: e.jobName}, e.nodes, r, slots)
}

// passOn makes what sends the i-th record in hand on all edges.
func passOn(b *builder, here place, read func(*slot.Run, int) hosted.Row) func(i int) error {
	var edges []*slot.SinkOutput
	for _, e := range b.rt.Outputs() {
		edges = append(edges, b.rt.EdgeOutput(e))
	}
	return func(i int) error {
		here.enter()
		run := b.task.run
		r := read(run, i)
		for _, out := range edges {
			if err := out.PutRow(r.Key, r.Value, run.TimestampMillis(i), slot.ToSubtask, run.Origin(i)); err != nil {
				return err
			}
		}
		return nil
	}
}
