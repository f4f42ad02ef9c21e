package coordinator

import (
	"bytes"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A cluster that is made from a backup goes on with the units that it knows, whatever the
// lost one has published since, and nobody of that one speaks for a sink. What a person
// had decided was about Kafka as it was before.
func TestRefound_SinksDoNotGuess(t *testing.T) {
	l, tok, p := Publishing(t, nil)
	l.Must(sinkOpened("job", "job/sink/0", p))
	first := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	l.Must(sinkProblem("job", "job/sink/0", p, markerLost))
	l.Must(resolveSink("job", "job/sink/0", false, "r"))
	pending := l.Must(Begin("job")).CheckpointId
	l.Must(AckOutput(1, tok, pending, InlineOutput("sink", 1, "never completed")))
	second := l.M.byID["job"].Sinks[0].Token

	l.index += 1 << 40
	l.M.Refound(l.index)
	s := l.M.byID["job"].Sinks[0]
	if s.NodeId != "" || s.Incarnation != "" || s.Token != l.index || s.Resolved != nil || s.Problem != nil || !s.Opened || s.Published != 0 {
		t.Fatalf("the sink is %v", s)
	}
	if j := l.M.byID["job"]; len(j.AckedOutputs) != 0 || j.OutputInlineBytes != 1 {
		t.Fatalf("output of the aborted checkpoint is left: %v, %d bytes", j.AckedOutputs, j.OutputInlineBytes)
	}
	for _, old := range []uint64{p, second} {
		l.Refused(SinkPublished("job", "job/sink/0", old, first), fencedReason)
	}
	l.Hosts() // the nodes of the new cluster
	l.Must(assignPublishers("job", publisher("job/sink/0", s.Token, "node", "inc")))
	tok = l.Must(Assign("job", Target(1, l.M.byID["job"].Vertices[0].Subtasks[0].FencingToken, "a"))).FencingToken
	next := l.Put(tok, 1, InlineOutput("sink", 1, "b"))
	if next <= pending+CheckpointIDStep-1 {
		t.Fatalf("checkpoint %d may be one of the lost cluster", next)
	}
	l.units("job/sink/0", 0, first, first, next)
}

// Publishing outlives the job, so it does in a new cluster.
func TestRefound_SinksOfEndedJobs(t *testing.T) {
	l, tok, _ := Publishing(t, nil)
	n := l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	l.Must(Cancel("job"))
	l.index += 1 << 40
	l.M.Refound(l.index)
	token := l.M.byID["job"].Sinks[0].Token
	l.Hosts()
	p := l.Must(assignPublishers("job", publisher("job/sink/0", token, "node", "inc")))
	if got := l.M.Publications("node", "inc"); len(got) != 1 || len(got[0].Units) != 1 || got[0].Units[0].CheckpointId != n || got[0].Token != p.FencingToken {
		t.Fatalf("to be published is %+v", got)
	}
}

// Rule E10: a cluster is made from one backup twice, and its ids come again. An empty unit
// behind other output is another one.
func TestRefound_SequencesAreToldApart(t *testing.T) {
	timeline := func(records uint64, content string) []*holdfastv1.OutputUnit {
		l, _, p := Publishing(t, nil)
		l.Must(sinkOpened("job", "job/sink/0", p))
		l.index += 1 << 40
		l.M.Refound(l.index)
		l.Hosts()
		tok := l.Must(Assign("job", Target(1, l.M.byID["job"].Vertices[0].Subtasks[0].FencingToken, "a"))).FencingToken
		l.Put(tok, 1, InlineOutput("sink", records, content))
		l.Put(tok, 2, InlineOutput("sink", 0, ""))
		return l.M.byID["job"].Sinks[0].Units
	}
	lost, found, again := timeline(0, ""), timeline(1, "a"), timeline(1, "a")
	for i, u := range lost {
		if u.CheckpointId != found[i].CheckpointId || u.Prev != found[i].Prev {
			t.Fatalf("the ids are others: %v, %v", u, found[i])
		}
		if bytes.Equal(u.SequenceSha256, found[i].SequenceSha256) || !bytes.Equal(again[i].SequenceSha256, found[i].SequenceSha256) {
			t.Errorf("unit %d of the lost cluster, of the new one, and of one with the same: %x, %x, %x", u.CheckpointId, u.SequenceSha256, found[i].SequenceSha256, again[i].SequenceSha256)
		}
	}
	if !bytes.Equal(lost[1].Sha256, found[1].Sha256) {
		t.Fatal("the last units have other contents")
	}
}
