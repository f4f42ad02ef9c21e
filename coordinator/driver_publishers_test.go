package coordinator_test

import (
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/driver"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDriver_AssignsPublishers(t *testing.T) {
	l, tok, _ := coordinator.Publishing(t, func(s *holdfastv1.JobSpec) { coordinator.CoPartitioned(s, 1) })
	d := driver.New(driver.DefaultConfig(), time.UnixMilli(0))
	now := time.UnixMilli(0)
	report := func(node, incarnation string) {
		d.Observe(now, &internalv1.ReportStreamsRequest{NodeId: node, Incarnation: incarnation})
	}
	targets := func() (out []*internalv1.PublisherTarget) {
		for _, c := range due(d, now, l.M.View, (*internalv1.Command).GetAssignPublishers) {
			out = append(out, c.GetAssignPublishers().Targets...)
		}
		return out
	}
	report("node", "inc")
	report("other", "inc2")
	if got := targets(); len(got) != 0 {
		t.Fatalf("a sink with a publisher is given away: %v", got)
	}
	l.Node("node", "newer") // the process is gone
	if got := targets(); len(got) != 1 || got[0].NodeId != "other" {
		t.Fatalf("the targets are %v, want the only node that reports as it is registered", got)
	}
	report("node", "newer")
	if got := targets(); len(got) != 1 || got[0].NodeId != "node" || got[0].Incarnation != "newer" {
		t.Fatalf("the targets are %v, want the host of the subtask", got)
	}
	l.Must(due(d, now, l.M.View, (*internalv1.Command).GetAssignPublishers)[0])
	now = now.Add(3 * time.Second) // long before the session timeout
	report("other", "inc2")
	if got := targets(); len(got) != 1 || got[0].NodeId != "other" {
		t.Fatalf("the targets are %v, want the node that is heard of", got)
	}
	l.Put(tok, 1, coordinator.InlineOutput("sink", 1, "a"))
	l.Must(coordinator.Cancel("job"))
	if got := targets(); len(got) != 1 {
		t.Fatalf("the output of a job that has ended is left: %v", got)
	}
	p := l.Must(due(d, now, l.M.View, (*internalv1.Command).GetAssignPublishers)[0]).FencingToken
	l.Must(coordinator.SinkPublished("job", "job/sink/0", p, 1))
	if got := targets(); len(got) != 0 || len(l.M.Publications("other", "inc2")) != 0 {
		t.Fatalf("a job that has ended, all published, has publishers: %v", got)
	}
}

func TestDriver_CheckpointsByOutput(t *testing.T) {
	l, tok, _ := coordinator.Publishing(t, func(s *holdfastv1.JobSpec) { s.Checkpoint.IntervalMs = 3_600_000 })
	now := time.UnixMilli(0)
	d := driver.New(driver.DefaultConfig(), now)
	j := l.M.JobRecord("job")
	report := func(full ...string) {
		d.Observe(now, &internalv1.ReportStreamsRequest{NodeId: "node", Incarnation: "inc", FullOutputJobIds: full})
	}
	report("other")
	if c := due(d, now, l.M.View, (*internalv1.Command).GetBeginCheckpoint); c != nil {
		t.Fatalf("nobody asks, and %v begins", c)
	}
	report("job")
	if c := due(d, now, l.M.View, (*internalv1.Command).GetBeginCheckpoint); c == nil {
		t.Fatal("a host asks for a checkpoint and gets none")
	}
	for i := range uint64(coordinator.MaxUnits) {
		l.Put(tok, i+1, coordinator.InlineOutput("sink", 1, "a"))
	}
	if c := due(d, now, l.M.View, (*internalv1.Command).GetBeginCheckpoint); c != nil {
		t.Fatalf("with %d units that wait for Kafka, %v begins", coordinator.MaxUnits, c)
	}
	j.Sinks[0].Units = j.Sinks[0].Units[1:]
	if c := due(d, now, l.M.View, (*internalv1.Command).GetBeginCheckpoint); c == nil {
		t.Fatal("with fewer none begins")
	}
}
