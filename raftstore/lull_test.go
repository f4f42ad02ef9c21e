package raftstore

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// These tests run in synctest bubbles, where time.Sleep only advances a fake clock and takes no real time.

// inBubble calls f in a goroutine of a synctest bubble. The result reports whether f has returned.
func inBubble(f func()) (returned func() bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return func() bool {
		synctest.Wait()
		select {
		case <-done:
			return true
		default:
			return false
		}
	}
}

// toldPipeline returns a pipeline whose follower has been sent a log that ends at the index 7, and has not answered yet.
// Its function repeats that append as the library does.
func toldPipeline(t *testing.T, commit uint64) (*pipeline, func()) {
	p := newPipeline(newHandoff(), repeatAppends, &lull{}, &silence{})
	t.Cleanup(func() { _ = p.Close() })
	tell := func() {
		_, _ = p.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: 7, LeaderCommitIndex: commit}, nil)
	}
	p.lull.wrote(7)
	tell()
	return p, tell
}

func TestLull_WakesTheReplicator(t *testing.T) {
	for name, happen := range map[string]func(*lull){
		"a write":             func(l *lull) { l.wrote(8) },
		"another event":       (*lull).end,
		"the next repetition": func(*lull) { time.Sleep(repeatInLull) },
	} {
		synctest.Test(t, func(t *testing.T) {
			p, tell := toldPipeline(t, 7)
			<-p.Consumer()
			time.Sleep(repeatAppends)
			returned := inBubble(tell)
			if returned() {
				t.Fatal("the replicator does not sleep, although its follower knows everything")
			}
			happen(p.lull)
			if !returned() {
				t.Errorf("the replicator still sleeps after %s", name)
			}
			if !inBubble(tell)() || p.unread.Load() != 1 {
				t.Errorf("after %s, expected the next append to be sent at once", name)
			}
		})
	}
}

func TestLull_LeavesABusyReplicatorAwake(t *testing.T) {
	for name, c := range map[string]struct {
		commit, newest uint64
		answered       bool
	}{
		"an answer is unread":       {7, 7, false},
		"an entry is not committed": {6, 7, true},
		"an entry is not sent":      {7, 8, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, tell := toldPipeline(t, c.commit)
			p.lull.wrote(c.newest)
			if c.answered {
				<-p.Consumer()
			}
			time.Sleep(repeatAppends)
			if !inBubble(tell)() {
				t.Errorf("the replicator sleeps while %s", name)
			}
		})
	}
}

func TestLull_HoldsHeartbeatsOnlyAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := &transport{resting: restingBeat(DefaultConfig()), lull: &lull{}, epoch: time.Now(), beaten: map[raft.ServerID]time.Time{}}
		beat := func() { tr.holdBeat("n2") }
		tr.lull.end()
		beat() // the first heartbeat is never held
		if !inBubble(beat)() {
			t.Fatal("a heartbeat is held although the cluster is not at rest")
		}
		time.Sleep(restAfter)
		if !inBubble(beat)() {
			t.Fatal("a heartbeat that is overdue is held")
		}
		for i, happen := range []func(){func() { time.Sleep(tr.resting) }, tr.lull.end} {
			returned := inBubble(beat)
			if returned() {
				t.Fatalf("case %d: a heartbeat is not held although the cluster is at rest", i)
			}
			happen()
			if !returned() {
				t.Fatalf("case %d: the heartbeat is still held", i)
			}
		}
	})
}

func TestRestingBeat_LeavesAMargin(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ timeout, lease, want time.Duration }{
		{300 * ms, 300 * ms, 100 * ms},
		{3000 * ms, 3000 * ms, 100 * ms},
		{3000 * ms, 220 * ms, 20 * ms},
		{250 * ms, 250 * ms, 50 * ms},
		{50 * ms, 50 * ms, 0},
	} {
		if got := max(restingBeat(Config{HeartbeatTimeout: c.timeout, LeaderLease: c.lease}), 0); got != c.want {
			t.Errorf("timeout %v and lease %v: heartbeats every %v, want %v", c.timeout, c.lease, got, c.want)
		}
	}
}
