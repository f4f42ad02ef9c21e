package runner_test

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// program is a client of the simple mode, written from its page, with functions by the uids of their steps.
type program struct {
	t         testing.TB
	plan      *simplev1.Plan
	functions map[string]func(*record) error
	// raw answers calls in place of functions, where it returns anything.
	raw   func(uid string, c *simplev1.Call) []*simplev1.Answer
	token string
	// found has the node's replies to reads, and send sends on the stream that is open.
	found chan *simplev1.Found
	send  func(*simplev1.RunRequest)
	// deaf: it answers no heartbeat.
	deaf bool

	mu sync.Mutex
	// printed is what sinks have got, by uid.
	printed map[string][]string
	logs    []string
	ticket  []byte
	streams int
	largest uint32
	// breakStream and stop are for the stream that is open.
	breakStream context.CancelFunc
	stop        func()
}

func newProgram(t testing.TB, plan string, functions map[string]func(*record) error) *program {
	t.Helper()
	p := &program{t: t, plan: &simplev1.Plan{}, functions: functions, printed: map[string][]string{}, found: make(chan *simplev1.Found, 1)}
	if err := prototext.Unmarshal([]byte(plan), p.plan); err != nil {
		t.Fatal(err)
	}
	p.plan.Release = cmp.Or(p.plan.Release, "one")
	return p
}

// set sets keys to values.
func (p *program) set(pairs ...string) *program {
	if p.plan.Settings == nil {
		p.plan.Settings = map[string]string{}
	}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		p.plan.Settings[pairs[0]] = pairs[1]
	}
	return p
}

// give gives the source of step i records: each a key, a value and a time.
func (p *program) give(i int, records ...given) *program {
	r := &simplev1.Records{Count: uint32(len(records)), Keys: &simplev1.Column{}, Values: &simplev1.Column{}}
	for _, g := range records {
		add(r.Keys, []byte(g.key))
		add(r.Values, []byte(g.value))
		r.Timestamps = append(r.Timestamps, g.time)
	}
	p.plan.Steps[i].GetGivenSource().Records = r
	return p
}

type given struct {
	key, value string
	time       int64
}

func (p *program) with(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *program) lines(uid string) (lines []string) {
	p.with(func() { lines = slices.Clone(p.printed[uid]) })
	return lines
}

// start runs the program until the test ends, and returns what waits for its end.
func (p *program) start(addresses ...string) (wait func() *simplev1.End) {
	ctx, cancel := context.WithCancel(context.Background())
	var end *simplev1.End
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil && end == nil; i++ {
			var err error
			if end, err = p.once(ctx, addresses[i%len(addresses)]); slices.Contains([]codes.Code{codes.Unauthenticated, codes.PermissionDenied, codes.Unimplemented}, status.Code(err)) {
				end = &simplev1.End{ExitStatus: 78, Message: err.Error()}
			} else if err != nil {
				p.with(func() { p.logs = append(p.logs, err.Error()) })
				time.Sleep(20 * time.Millisecond) // rule S5
			}
		}
	}()
	p.t.Cleanup(func() {
		cancel()
		<-done
		if p.t.Failed() {
			p.with(func() { p.t.Logf("the log of %s: %q", p.plan.JobName, p.logs[max(len(p.logs)-20, 0):]) })
		}
	})
	return func() *simplev1.End {
		p.t.Helper()
		select {
		case <-done:
		case <-time.After(harness.Patience()):
			p.t.Fatal("the program does not end")
		}
		return end
	}
}

// finish runs the program until its job has finished.
func (p *program) finish(c *harness.Cluster) *program {
	p.t.Helper()
	if end := p.start(c.Addresses()...)(); end.ExitStatus != 0 || end.JobStatus != "FINISHED" {
		p.t.Fatalf("the program has ended with %v", end)
	}
	return p
}

// once runs one stream.
func (p *program) once(ctx context.Context, address string) (*simplev1.End, error) {
	conn, err := harness.Dial(address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if p.token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+p.token)
	}
	stream, err := simplev1.NewSimpleServiceClient(conn).Run(ctx, grpc.MaxCallRecvMsgSize(64<<20))
	if err != nil {
		return nil, err
	}
	var sending sync.Mutex
	send := func(m *simplev1.RunRequest) {
		sending.Lock()
		defer sending.Unlock()
		_ = stream.Send(m) // Recv says why
	}
	plan := proto.CloneOf(p.plan)
	p.with(func() { plan.Ticket = p.ticket })
	send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Plan{Plan: plan}})
	p.with(func() {
		p.breakStream, p.streams, p.send = cancel, p.streams+1, send
		p.stop = func() { send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Stop{Stop: &simplev1.Stop{}}}) }
	})
	for {
		m, err := stream.Recv()
		switch {
		case err != nil:
			return nil, err
		case m.GetEnd() != nil:
			return m.GetEnd(), nil
		case m.GetFound() != nil:
			p.found <- m.GetFound()
		case m.GetLog() != nil:
			p.with(func() { p.logs = append(p.logs, m.GetLog().Level+" "+m.GetLog().Text) })
		case m.GetHeartbeat() != nil:
			p.with(func() { p.ticket = m.GetHeartbeat().Ticket })
			if !p.deaf {
				send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Heartbeat{Heartbeat: &simplev1.Heartbeat{}}})
			}
		default:
			calls.Go(func() {
				for _, a := range p.answer(m.GetCall()) {
					a.Id = cmp.Or(a.Id, m.GetCall().Id)
					send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Answer{Answer: a}})
				}
			})
		}
	}
}

func (p *program) answer(c *simplev1.Call) []*simplev1.Answer {
	step := p.plan.Steps[c.Step]
	if p.raw != nil {
		if parts := p.raw(step.Uid, c); parts != nil {
			return parts
		}
	}
	p.with(func() { p.largest = max(p.largest, c.Records.GetCount()) })
	fn := p.functions[step.Uid]
	if fn == nil {
		fn = func(r *record) error {
			if step.GetFunction().Sink {
				p.with(func() { p.printed[step.Uid] = append(p.printed[step.Uid], string(r.value)) })
			}
			return nil
		}
	}
	r := &record{Call: c, answer: &simplev1.Answer{}}
	for _, s := range c.States {
		r.states = append(r.states, cells(s))
	}
	values, keys, ownKeys := cells(c.Records.GetValues()), cells(c.Keys), cells(c.Records.GetKeys())
	for r.index = range int(c.Records.GetCount()) {
		r.value = values[r.index]
		if c.Keys != nil {
			r.key = keys[c.KeyIndexes[r.index]]
		} else if ownKeys != nil {
			r.key = ownKeys[r.index]
		}
		if err := fn(r); err != nil {
			return []*simplev1.Answer{{Failure: &simplev1.Failure{Record: uint32(r.index), Exception: "TestError", Message: err.Error(), Stack: "at the test"}}}
		}
	}
	return []*simplev1.Answer{r.answer}
}

// record is the one in hand of a call, or its timer.
type record struct {
	*simplev1.Call
	index      int
	key, value []byte
	states     [][][]byte
	answer     *simplev1.Answer
}

func (r *record) time() int64 { return r.Records.Timestamps[r.index] }

func (r *record) isTimer() bool { return r.Kind != simplev1.CallKind_CALL_KIND_RECORDS }

// emit emits a record, and returns the columns that it is in.
func (r *record) emit(output uint32, key []byte, value string) *simplev1.Records {
	i := slices.IndexFunc(r.answer.Outputs, func(o *simplev1.Output) bool { return o.Output == output })
	if i < 0 {
		i = len(r.answer.Outputs)
		r.answer.Outputs = append(r.answer.Outputs, &simplev1.Output{Output: output, Records: &simplev1.Records{Keys: &simplev1.Column{}, Values: &simplev1.Column{}}})
	}
	o := r.answer.Outputs[i]
	o.Causes = append(o.Causes, uint32(r.index))
	o.Records.Count++
	add(o.Records.Keys, key)
	add(o.Records.Values, []byte(value))
	return o.Records
}

func (r *record) state(i int) []byte { return r.states[i][r.KeyIndexes[r.index]] }

// change changes a state. Of maps the function sees what the call began with.
func (r *record) change(state int, op simplev1.Operation, mapKey, value []byte) {
	for len(r.answer.Changes) <= state {
		r.answer.Changes = append(r.answer.Changes, &simplev1.Changes{State: uint32(len(r.answer.Changes)), Values: &simplev1.Column{}, MapKeys: &simplev1.Column{}})
	}
	c, key := r.answer.Changes[state], r.KeyIndexes[r.index]
	c.KeyIndexes, c.Operations = append(c.KeyIndexes, key), append(c.Operations, op)
	add(c.Values, value)
	add(c.MapKeys, mapKey)
	switch op {
	case simplev1.Operation_OPERATION_SET:
		r.states[state][key] = value
	case simplev1.Operation_OPERATION_ADD:
		r.states[state][key] = append(slices.Clip(r.states[state][key]), list(string(value))...)
	}
}

// count counts in the first state.
func (r *record) count() int64 {
	n := number(r.state(0)) + 1
	r.change(0, simplev1.Operation_OPERATION_SET, nil, []byte(int64Of(n)))
	return n
}

func (r *record) timer(op simplev1.TimerOperation, at int64) {
	t := cmp.Or(r.answer.Timers, &simplev1.Timers{})
	t.KeyIndexes, t.Times, t.Operations = append(t.KeyIndexes, r.KeyIndexes[r.index]), append(t.Times, at), append(t.Operations, op)
	r.answer.Timers = t
}

func add(c *simplev1.Column, cell []byte) {
	c.Data, c.Lengths = append(c.Data, cell...), append(c.Lengths, int32(len(cell)))
	if cell == nil {
		c.Lengths[len(c.Lengths)-1] = -1
	}
}

func columnOf(all ...string) *simplev1.Column {
	c := &simplev1.Column{}
	for _, s := range all {
		add(c, []byte(s))
	}
	return c
}

func cells(c *simplev1.Column) (all [][]byte) {
	data := append([]byte{}, c.GetData()...)
	for _, n := range c.GetLengths() {
		all = append(all, nil)
		if n >= 0 {
			all[len(all)-1], data = data[:n:n], data[n:]
		}
	}
	return all
}

func list(all ...string) (b []byte) {
	for _, s := range all {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(s))), s...)
	}
	return b
}

func elements(b []byte) (all []string) {
	for len(b) > 0 {
		n := int32(binary.LittleEndian.Uint32(b))
		if n < 0 {
			all, b = append(all, "null"), b[4:]
			continue
		}
		all, b = append(all, string(b[4:4+n])), b[4+n:]
	}
	return all
}

func int64Of(n int64) string { return string(binary.LittleEndian.AppendUint64(nil, uint64(n))) }

func number(b []byte) int64 {
	if b == nil {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(b))
}

var errBad = errors.New("this record is bad")
