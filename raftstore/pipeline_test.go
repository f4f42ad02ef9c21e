package raftstore

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-io/holdfast/internal/require"
)

// handoff is a pipeline as the library's: a send is handed to a decoder, which
// hands the answer on, and neither channel has room.
type handoff struct {
	sent, answered chan raft.AppendFuture
	closed         chan struct{}
}

func newHandoff() *handoff {
	h := &handoff{sent: make(chan raft.AppendFuture), answered: make(chan raft.AppendFuture), closed: make(chan struct{})}
	go func() {
		for {
			select {
			case f := <-h.sent:
				select {
				case h.answered <- f:
				case <-h.closed:
					return
				}
			case <-h.closed:
				return
			}
		}
	}()
	return h
}

type reply struct {
	raft.AppendFuture
	n int
}

func (h *handoff) AppendEntries(args *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	f := reply{n: int(args.Term)}
	select {
	case h.sent <- f:
		return f, nil
	case <-h.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

func (h *handoff) Consumer() <-chan raft.AppendFuture { return h.answered }

func (h *handoff) Close() error {
	close(h.closed)
	return nil
}

// A sender is never held up by answers that nobody reads (hashicorp/raft issue
// 612), and those that are read come in their order.
func TestPipeline_SendsWithoutAReader(t *testing.T) {
	p := newPipeline(newHandoff(), repeatAppends, &lull{}, &silence{})
	const sends = 100
	done := make(chan error, 1)
	go func() {
		for n := range sends {
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: uint64(n), PrevLogEntry: uint64(n)}, nil); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(patience):
		t.Fatal("a send waits for somebody to read answers")
	}
	for n := range sends {
		if f := <-p.Consumer(); f.(reply).n != n {
			t.Fatalf("answer %d came in the place of %d", f.(reply).n, n)
		}
	}
	require.NoError(t, p.Close())
}

// A follower is told of entries and of what is committed at once, and what it knows once in a
// while.
func TestPipeline_LeavesOutWhatIsKnown(t *testing.T) {
	p := newPipeline(newHandoff(), repeatAppends, &lull{}, &silence{})
	defer func() { _ = p.Close() }()
	tell := func(previous, commit uint64, entries int) (sent bool) {
		t.Helper()
		f, err := p.AppendEntries(&raft.AppendEntriesRequest{
			PrevLogEntry: previous, LeaderCommitIndex: commit, Entries: slices.Repeat([]*raft.Log{{}}, entries),
		}, nil)
		require.NoError(t, err)
		if f != nil {
			<-p.Consumer()
		}
		return f != nil
	}
	for _, c := range []struct {
		what             string
		previous, commit uint64
		entries          int
		sent             bool
	}{
		{"the first one", 7, 7, 0, true},
		{"the same", 7, 7, 0, false},
		{"an entry", 7, 7, 1, true},
		{"nothing new behind it", 8, 7, 0, false},
		{"that it is committed", 8, 8, 0, true},
		{"the same", 8, 8, 0, false},
	} {
		if sent := tell(c.previous, c.commit, c.entries); sent != c.sent {
			t.Errorf("%s: sent %t", c.what, sent)
		}
	}
	p.sent = p.sent.Add(-repeatAppends)
	if !tell(8, 8, 0) {
		t.Error("what is known is never told again")
	}
}
