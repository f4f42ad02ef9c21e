//go:build full

package limits

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// program is one in the simple mode: given records, each with a key of its own, a function with state, and a sink.
type program struct {
	name, backend               string
	records, keyBytes           int
	states, steps               int
	valueBytes, answerMebibytes int

	// stored counts the keys that were given a value, and end is the last message.
	stored atomic.Int64
	end    atomic.Pointer[simplev1.End]
}

func column(count int, cell func(i int) []byte) *simplev1.Column {
	c := &simplev1.Column{}
	for i := range count {
		c.Data, c.Lengths = append(c.Data, cell(i)...), append(c.Lengths, int32(len(cell(i))))
	}
	return c
}

func zeros(bytes int) func(int) []byte {
	cell := make([]byte, bytes)
	return func(int) []byte { return cell }
}

func (p *program) plan(c *harness.Cluster) *simplev1.Plan {
	f := &simplev1.Function{}
	for i := range max(p.states, 1) {
		f.States = append(f.States, &simplev1.State{Name: fmt.Sprint("s", i), Kind: simplev1.StateKind_STATE_KIND_VALUE, Type: "bytes"})
	}
	records := &simplev1.Records{
		Count: uint32(p.records), Values: column(p.records, zeros(1)), Keys: column(p.records, func(i int) []byte { return fmt.Appendf(nil, "%0*d", p.keyBytes, i) }),
	}
	steps := []*simplev1.Step{
		{Kind: &simplev1.Step_GivenSource{GivenSource: &simplev1.GivenSource{Records: records}}},
		{Uid: "f", Inputs: []*simplev1.Input{{Partitioning: simplev1.Partitioning_PARTITIONING_BY_KEY, KeyType: "string"}}, Kind: &simplev1.Step_Function{Function: f}},
	}
	for i := range p.steps + 1 {
		steps = append(steps, &simplev1.Step{
			Inputs: []*simplev1.Input{{Step: uint32(len(steps) - 1)}}, Kind: &simplev1.Step_Function{Function: &simplev1.Function{Sink: i == p.steps}},
		})
	}
	return &simplev1.Plan{JobName: p.name, Steps: steps, Settings: map[string]string{
		"restart-strategy.type": "none", "state.backend.type": p.backend, "execution.checkpointing.interval": "1 s", "execution.checkpointing.dir": c.CheckpointDir("simple"),
	}}
}

// start runs the program at the first node until it ends, or stop is called.
func (p *program) start(t *testing.T, c *harness.Cluster) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	stream, err := simplev1.NewSimpleServiceClient(c.Conn(0)).Run(ctx, grpc.MaxCallRecvMsgSize(64<<20))
	if err == nil {
		err = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Plan{Plan: p.plan(c)}})
	}
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for {
			switch m, err := stream.Recv(); {
			case err != nil:
				p.end.CompareAndSwap(nil, &simplev1.End{ExitStatus: 1, Message: err.Error()})
				return
			case m.GetEnd() != nil:
				p.end.Store(m.GetEnd())
			case m.GetHeartbeat() != nil:
				_ = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Heartbeat{Heartbeat: &simplev1.Heartbeat{}}}) // Recv reports a failure
			case m.GetCall() != nil:
				p.answer(m.GetCall(), func(a *simplev1.Answer) {
					_ = stream.Send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Answer{Answer: a}})
				})
			}
		}
	}()
	return cancel
}

func (p *program) answer(call *simplev1.Call, send func(*simplev1.Answer)) {
	if call.Step == 1 && call.Records.GetCount() > 0 {
		for range p.answerMebibytes {
			out := &simplev1.Output{Records: &simplev1.Records{Count: 16, Values: column(16, zeros(64<<10))}, Causes: make([]uint32, 16)}
			send(&simplev1.Answer{Id: call.Id, More: true, Outputs: []*simplev1.Output{out}})
		}
		for key := 0; p.valueBytes > 0 && key < len(call.Keys.GetLengths()); key++ {
			send(&simplev1.Answer{Id: call.Id, More: true, Changes: []*simplev1.Changes{{KeyIndexes: []uint32{uint32(key)}, Values: column(1, zeros(p.valueBytes))}}})
			p.stored.Add(1)
		}
	}
	send(&simplev1.Answer{Id: call.Id})
}

// outcome waits until the program has ended or its job is suspended, and returns the reason and the message.
func (p *program) outcome(c *harness.Cluster) (text string) {
	seen := int64(-1)
	for text == "" {
		c.Until("the program to get on", func() error {
			d, _ := c.Describe(p.name) // a plan that is refused has no job
			switch end := p.end.Load(); {
			case d.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED:
				text = fmt.Sprint("SUSPENDED ", d.Reason.Reason, " ", d.Reason.Message)
			case end != nil:
				text = fmt.Sprint(end.JobStatus, " ", end.Reason, " ", end.Message)
			case p.stored.Load() == seen:
				return fmt.Errorf("the job is %v", d.GetSummary().GetStatus())
			}
			seen = p.stored.Load()
			return nil
		})
	}
	return text
}

func (p *program) want(t *testing.T, c *harness.Cluster, texts ...string) {
	t.Helper()
	defer p.start(t, c)()
	got := p.outcome(c)
	t.Log(got)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("%s ended with %q, want %q in it", p.name, got, text)
		}
	}
}

// The working copy of a program in the simple mode is in the node, beside its state.
func TestHog_SimpleMode(t *testing.T) {
	beside(t, func(t *testing.T, c *harness.Cluster) {
		name := harness.RandomName("hog")
		(&program{name: name, backend: "filesystem", records: 6000, valueBytes: 50_000}).want(t, c, "SUSPENDED", "STATE_TOO_LARGE", "rocksdb")
		next := &program{name: name, backend: "rocksdb", records: 6000, valueBytes: 50_000}
		defer next.start(t, c)()
		c.WaitJob(name, "the new version", func(d *holdfastv1.JobDescription) error {
			if d.Summary.Generation < 2 {
				return fmt.Errorf("generation %d is %v", d.Summary.Generation, d.Summary.Status)
			}
			return nil
		})
		if got := next.outcome(c); !strings.HasPrefix(got, "FINISHED") {
			t.Errorf("on rocksdb it ended with %q", got)
		}
	})
}

// Each of these is past a limit, and is told so by a node that lives on.
func TestLimits_SimpleMode(t *testing.T) {
	beside(t, func(t *testing.T, c *harness.Cluster) {
		for _, x := range []struct {
			p     *program
			texts []string
		}{
			{&program{valueBytes: 100}, []string{"FINISHED"}},
			{&program{valueBytes: 3 << 20}, []string{"FINISHED"}},
			{&program{valueBytes: 16 << 20}, []string{"FINISHED"}},
			{&program{steps: 5000}, []string{"INVALID_JOB_SPEC", "steps"}},
			{&program{states: 5000}, []string{"INVALID_JOB_SPEC", "states"}},
			{&program{keyBytes: 5000, valueBytes: 1}, []string{"VALUE_TOO_LARGE", "4096"}},
			{&program{valueBytes: 17 << 20}, []string{"VALUE_TOO_LARGE", "16777216"}},
			{&program{answerMebibytes: 300}, []string{"SUSPENDED", "STATE_TOO_LARGE", "mostly for answers"}},
		} {
			x.p.name, x.p.backend, x.p.records = harness.RandomName("limit"), "filesystem", 1
			x.p.want(t, c, x.texts...)
		}
	})
}
