package scenario

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The scenarios of this file stop one side with SIGSTOP while a write of it is
// under way, give its work to a successor, and continue it: its late writes and
// acks must be refused (invariant 1). A round in which nothing was refused has
// shown nothing and is done again, a bounded number of times. Processes only.

// lateFrames are late writes and acks, as the log or a host refuses them.
var lateFrames = []string{
	"flush/FENCED", "ready/FENCED", "late-frame/flush", "late-frame/checkpoint_ready",
}

// lateResume is a stopped process that asks for its attempt back, with the frames
// that it has in flight, and is told that it is fenced.
const lateResume = "told/fenced"

// lateProposals are those of a leader that was replaced.
var lateProposals = []string{"proposal/unknown", "proposal/not_applied"}

// enoughUnread is less than a flush of a few keys. Heartbeats may add up to it: then nothing late is refused, and the
// round is done again.
const enoughUnread = 130

// triesPerRound bounds how often a round is done again.
const triesPerRound = 10

// staleRounds runs a round until it has refused something that counts, rounds
// times.
func staleRounds(t *testing.T, what string, rounds int, counts []string, round func() harness.Refusals) {
	t.Helper()
	total, least, tries := harness.Refusals{}, uint64(1<<62), 0
	for n := range rounds {
		for try := 1; ; try++ {
			tries++
			got := round()
			total.Add(got)
			if sum := got.Of(counts...); sum > 0 {
				least = min(least, sum)
				t.Logf("%s, round %d, try %d: refused %v", what, n+1, try, got)
				break
			}
			if try == triesPerRound {
				t.Fatalf("%s, round %d: nothing late was refused in %d tries, so nothing was shown", what, n+1, try)
			}
		}
	}
	t.Logf("%s: %d rounds in %d tries, at least %d refused in each; in all: %v", what, rounds, tries, least, total)
}

// refusedSince waits until one of the keys was refused by a node since before,
// for a while: it may be that nothing was late.
func refusedSince(c *harness.Cluster, node int, before harness.Refusals, keys ...string) harness.Refusals {
	got := harness.Refusals{}
	_ = harness.Soon(2*time.Second, func() error {
		now, err := c.Refusals(node)
		if err != nil {
			return err
		}
		if got = now.Since(before).Only(keys...); len(got) == 0 {
			return errorf("nothing was refused")
		}
		return nil
	}) // the caller counts
	return got
}

func mustRefusals(t *testing.T, c *harness.Cluster, node int) harness.Refusals {
	t.Helper()
	var out harness.Refusals
	harness.Until(t, "the refusals of "+c.Node(node).Name, func() (err error) {
		out, err = c.Refusals(node)
		return err
	})
	return out
}

func freeze(t *testing.T, c *harness.Cluster, i int) {
	t.Helper()
	if !c.Freeze(i) {
		t.Fatalf("nodes of this back end (%s) cannot be stopped", c.Backend.Kind())
	}
}

// freezeUnread stops the host of some work so that it has a flush in its socket that it
// has not read, and returns it with the leader, which is another node. choose finds them
// anew for each try, since a host that was stopped for too long loses its work, and says
// when the operator has flushes in flight that the host may have read.
func freezeUnread(t *testing.T, c *harness.Cluster, choose func() (leader, host int, err error)) (leader, host int) {
	t.Helper()
	harness.Until(t, "a flush that the stopped host has not read", func() (err error) {
		if leader, host, err = choose(); err != nil {
			return err
		}
		return freezeOnce(t, c, host, c.SessionTimeout/2)
	})
	return leader, host
}

// freezeOnce stops a node, and continues it if nothing comes soon that it does
// not read.
func freezeOnce(t *testing.T, c *harness.Cluster, node int, soon time.Duration) error {
	t.Helper()
	freeze(t, c, node)
	err := harness.Soon(soon, func() error {
		n, err := c.Unread(node)
		if err == nil && n < enoughUnread {
			err = errorf("%d bytes are unread", n)
		}
		return err
	})
	if err != nil {
		c.Thaw(node)
		c.WaitCaughtUp(node)
	}
	return err
}

// StaleOperator stops an operator process between a flush and its ack, for
// longer than every timeout. Its host is stopped with it, as if their machine
// stood still: both wake at once, and the old flush is judged. In a quarter as many
// rounds more the host lives, has ended the stream, and turns the process away.
func StaleOperator(t *testing.T, c *harness.Cluster, rounds int) {
	feed := harness.NewFeed(t, 1, 40)
	stop := feed.Flow(5, traffic)
	cfg := feed.Operator("counter")
	cfg.CheckpointMs = 500
	s := &staleOperator{t: t, c: c, cfg: cfg}
	s.start()
	c.WaitStatus("counter", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	s.start()
	round := func(withHost bool) func() harness.Refusals {
		return func() harness.Refusals {
			got := s.round(withHost)
			feed.CheckCheckpoint(c, "counter", nil, c.ReadCheckpoint("counter", c.Completed("counter")))
			return got
		}
	}
	staleRounds(t, "operator and its host", rounds, lateFrames, round(true))
	staleRounds(t, "operator alone", (rounds+3)/4, []string{lateResume}, round(false))
	stop()
	t.Logf("counter: %d records counted exactly once, %d takeovers", harness.Sum(feed.CheckFinal(c, "counter", nil)), c.MustDescribe("counter").Summary.Restarts)
	c.VerifyReplicas()
}

type staleOperator struct {
	t         *testing.T
	c         *harness.Cluster
	cfg       harness.OperatorConfig
	operators []*harness.Operator
}

// start starts an operator on each follower in turn, so that the leader is never
// the one that is stopped. A stopped host sends no barrier, so the operator must
// soon flush without one.
func (s *staleOperator) start() {
	followers := s.c.Followers()
	addresses := s.c.Addresses(followers[len(s.operators)%len(followers)])
	s.operators = append(s.operators, harness.StartOperator(s.t, s.cfg, addresses, "HOLDFAST_STATE_FLUSH_MAX_DELAY=20 ms"))
}

func (s *staleOperator) round(withHost bool) harness.Refusals {
	t, c := s.t, s.c
	t.Helper()
	var st *holdfastv1.SubtaskDescription
	var before, hostBefore harness.Refusals
	var toldBefore uint64
	leader, host := freezeUnread(t, c, func() (int, int, error) {
		leader, host := apart(t, c, "counter", func() int {
			waitStandby(c, "counter")
			if st = running(c.WaitStatus("counter", holdfastv1.JobStatus_JOB_STATUS_RUNNING)); st == nil {
				return -1
			}
			return c.NodeIndex(st.NodeId)
		})
		c.WaitCounted("counter", 50)
		before, hostBefore, toldBefore = mustRefusals(t, c, leader), mustRefusals(t, c, host), s.toldFenced()
		return leader, host, nil
	})
	stale := s.operators[0]
	if stale.ID != st.ProcessId {
		stale = s.operators[1]
	}
	require.NoError(t, stale.Signal(syscall.SIGSTOP))
	if !withHost {
		c.Thaw(host)
	}
	waitAttempt(c, "counter", st.Attempt)
	c.WaitCounted("counter", 50)
	if withHost {
		// That the process gives its stream up reaches the host after the flush.
		c.CutBoth(harness.Clients, host)
		c.Thaw(host)
	}
	require.NoError(t, stale.Signal(syscall.SIGCONT))
	got := harness.Refusals{}
	if withHost {
		got = refusedSince(c, leader, before, lateFrames...)
		c.Heal()
	}
	waitStandby(c, "counter")
	c.WaitCaughtUp(host)
	got = together(got, refusedSince(c, host, hostBefore, lateFrames...))
	if turned := s.toldFenced() - toldBefore; turned > 0 {
		got[lateResume] = turned
	}
	return got
}

// toldFenced returns the number of streams that the nodes have ended as fenced.
func (s *staleOperator) toldFenced() uint64 {
	sum := uint64(0)
	for i := range s.c.Size() {
		sum += mustRefusals(s.t, s.c, i)[lateResume]
	}
	return sum
}

// apart waits until the work is on a node that does not lead. If it is on the
// leader, that is killed: the work goes on elsewhere, and so does leadership,
// but not always apart.
func apart(t *testing.T, c *harness.Cluster, job string, hostOfWork func() int) (leader, host int) {
	t.Helper()
	harness.Until(t, "the work to be on a follower", func() error {
		l, h := c.Leader(), hostOfWork()
		switch {
		case h < 0:
			return errorf("it is on no node")
		case h == l.Index:
			c.WaitCheckpoint(job, c.Completed(job)+1) // a job that loses three hosts without progress is suspended
			c.Kill(h)
			c.WaitForNewLeader(l)
			c.Start(h)
			c.WaitCaughtUp(h)
			return errorf("it was on the leader, %s", l.Name)
		}
		leader, host = l.Index, h
		return nil
	})
	return leader, host
}

// together joins what the log refused, which every node counts, with what one
// host refused by itself.
func together(log, host harness.Refusals) harness.Refusals {
	out := harness.Refusals{}
	for k, n := range log {
		out[k] = n
	}
	for k, n := range host {
		out[k] = max(out[k], n)
	}
	return out
}

// StaleHost stops the host of a flusher with frames that it has not read. The
// flusher goes on elsewhere under a new token; the host does not hear of that,
// since its clients are cut off too, and proposes the old frames when it wakes.
func StaleHost(t *testing.T, c *harness.Cluster, rounds int) {
	f := harness.StartFlusher(c, harness.FlusherConfig{
		Job: "on-the-host", CheckpointMs: 200, Pause: slowTraffic, Addresses: func(int) []string { return leaderLast(c) },
	})
	staleRounds(t, "host", rounds, lateFrames, func() harness.Refusals {
		var before, hostBefore harness.Refusals
		var resumes int
		leader, host := freezeUnread(t, c, func() (int, int, error) {
			leader, host := apart(t, c, "on-the-host", func() int {
				f.WaitAcked(20)
				return f.HostIndex(0)
			})
			before, hostBefore = mustRefusals(t, c, leader), mustRefusals(t, c, host)
			stats := f.Stats()
			if stats.InFlight() != 0 {
				return leader, host, errorf("the operator always has flushes in flight")
			}
			resumes = stats.Resumes
			return leader, host, nil
		})
		c.CutBoth(harness.Clients, host)
		harness.Until(t, "the flusher to go on elsewhere", func() error {
			if f.Stats().Resumes == resumes {
				return errorf("it has not resumed")
			}
			return f.Err()
		})
		f.WaitAcked(50)
		c.Thaw(host)
		got := refusedSince(c, leader, before, lateFrames...)
		c.WaitCaughtUp(host)
		c.Heal()
		f.WaitAcked(20)
		return together(got, refusedSince(c, host, hostBefore, lateFrames...))
	})
	checkFlusher(t, f)
	f.CheckNewestCheckpoint()
	c.VerifyReplicas()
}

// StaleLeader stops the leader with proposals of other hosts, and frames of a
// flusher of its own, that it has not read. When it wakes it still takes itself
// for the leader: what it proposes must come to nothing.
func StaleLeader(t *testing.T, c *harness.Cluster, rounds int) {
	on := harness.StartFlusher(c, harness.FlusherConfig{
		Job: "on-the-leader", CheckpointMs: 200, Pause: slowTraffic, Addresses: func(int) []string { return leaderFirst(c) },
	})
	away := harness.StartFlusher(c, harness.FlusherConfig{
		Job: "away", Pause: slowTraffic, Addresses: func(int) []string { return leaderLast(c) },
	})
	staleRounds(t, "leader", rounds, append(slices.Clone(lateFrames), lateProposals...), func() harness.Refusals {
		on.WaitAcked(20)
		away.WaitAcked(20)
		var old harness.Leadership
		var before harness.Refusals
		var resumes int
		harness.Until(t, "a leader with a flush that it has not read", func() error {
			old = hostedByLeader(t, c, on)
			before, resumes = mustRefusals(t, c, old.Index), on.Stats().Resumes
			// Another one may lead after a stop at the wrong moment.
			return freezeOnce(t, c, old.Index, 10*slowTraffic)
		})
		c.CutBoth(harness.Clients, old.Index)
		next := c.WaitForNewLeader(old)
		harness.Until(t, "the leader's own flusher to go on elsewhere", func() error {
			if on.Stats().Resumes == resumes {
				return errorf("it has not resumed")
			}
			return on.Err()
		})
		on.WaitAcked(50)
		away.WaitAcked(50)
		fresh := mustRefusals(t, c, next.Index)
		c.Thaw(old.Index)
		got := refusedSince(c, old.Index, before, append(slices.Clone(lateFrames), lateProposals...)...)
		c.WaitCaughtUp(old.Index)
		c.Heal()
		return together(refusedSince(c, next.Index, fresh, lateFrames...), got)
	})
	checkFlusher(t, on)
	checkFlusher(t, away)
	c.VerifyReplicas()
}

// hostedByLeader waits until a flusher is on the leader with nothing in flight.
func hostedByLeader(t *testing.T, c *harness.Cluster, f *harness.Flusher) harness.Leadership {
	t.Helper()
	var l harness.Leadership
	harness.Until(t, "an idle flusher on the leader", func() error {
		l = c.Leader()
		if at := f.HostIndex(0); at != l.Index {
			f.GoHome()
			return errorf("it is on node %d, %s leads", at, l.Name)
		}
		if f.Stats().InFlight() != 0 {
			return errorf("it has flushes in flight")
		}
		return f.Err()
	})
	return l
}
