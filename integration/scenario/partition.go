package scenario

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// partition cuts or slows links. leader leads; others are the rest, first the
// one that hosts are named by in the comments.
type partition struct {
	name string
	cut  func(c *harness.Cluster, leader int, others []int)
	// lonely is the node that hears nobody, if there is one. Whatever the load, its
	// own term must not rise (pre-vote).
	lonely func(leader int, others []int) int
	// size of the cluster; 0 is three.
	size int
}

func theLeader(leader int, _ []int) int { return leader }
func theFirst(_ int, others []int) int  { return others[0] }

// maxTerms is more than a partition and its end cost, on a busy machine too.
// Without pre-vote a node that is cut off would raise the term with most of its election timeouts.
const maxTerms = 4

func partitions() []partition {
	return []partition{
		{name: "a follower does not hear the leader", cut: func(c *harness.Cluster, leader int, o []int) { c.CutLink(leader, o[0]) }},
		{name: "the leader does not hear a follower", cut: func(c *harness.Cluster, leader int, o []int) { c.CutLink(o[0], leader) }},
		{name: "a host is cut from the leader only", cut: func(c *harness.Cluster, leader int, o []int) { c.CutBoth(leader, o[0]) }},
		{name: "followers are cut from each other", cut: func(c *harness.Cluster, _ int, o []int) { c.CutBoth(o[0], o[1]) }},
		{name: "a follower is alone", lonely: theFirst, cut: func(c *harness.Cluster, leader int, o []int) {
			for _, i := range append(o[1:], leader) {
				c.CutBoth(o[0], i)
			}
		}},
		{name: "the leader is alone", lonely: theLeader, cut: func(c *harness.Cluster, leader int, o []int) {
			for _, i := range o {
				c.CutBoth(leader, i)
			}
		}},
		{name: "the leader sends and does not hear", lonely: theLeader, cut: func(c *harness.Cluster, leader int, o []int) {
			for _, i := range o {
				c.CutLink(i, leader)
			}
		}},
		{name: "the leader hears and does not send", cut: func(c *harness.Cluster, leader int, o []int) {
			for _, i := range o {
				c.CutLink(leader, i)
			}
		}},
		{name: "a bridge between two halves", size: 5, cut: func(c *harness.Cluster, leader int, o []int) {
			// o[1] reaches everybody; the leader has it and o[0] on its side.
			for _, i := range []int{leader, o[0]} {
				c.CutBoth(i, o[2])
				c.CutBoth(i, o[3])
			}
		}},
		{name: "slow links", cut: func(c *harness.Cluster, leader int, o []int) {
			for _, i := range o {
				c.SlowLink(leader, i, 10*time.Millisecond, 2<<20)
				c.SlowLink(i, leader, 10*time.Millisecond, 2<<20)
			}
		}},
		{name: "slow clients", cut: func(c *harness.Cluster, _ int, _ []int) {
			for i := range c.Size() {
				c.SlowLink(harness.Clients, i, 30*time.Millisecond, 1<<20)
				c.SlowLink(i, harness.Clients, 30*time.Millisecond, 1<<20)
			}
		}},
		{name: "a host whose clients are half open", cut: func(c *harness.Cluster, _ int, o []int) {
			// Connections are accepted, and nothing is ever answered.
			c.CutBoth(harness.Clients, o[0])
		}},
	}
}

// Partitions cuts links between nodes in one direction or both, under load with
// an operator on every node, and heals them: everybody goes on, within a bound,
// in the attempt that they have; counts are right, the replicas are equal, and
// terms do not run away (invariants 1, 3, 6 and 9).
func Partitions(t *testing.T, c *harness.Cluster) {
	p := newPartitioned(t, c)
	for _, x := range partitions() {
		if x.size == c.Size() || x.size == 0 && c.Size() == 3 {
			p.under(x)
		}
	}
	p.stop()
	for _, f := range p.flushers {
		checkFlusher(t, f)
	}
	t.Logf("counter: %d records counted exactly once", harness.Sum(p.feed.CheckFinal(c, "counter", nil)))
	c.VerifyReplicas()
}

type partitioned struct {
	t        *testing.T
	c        *harness.Cluster
	flushers []*harness.Flusher
	feed     *harness.Feed
	stop     func()
}

func newPartitioned(t *testing.T, c *harness.Cluster) *partitioned {
	p := &partitioned{t: t, c: c, feed: harness.NewFeed(t, 1, 20)}
	for i := range c.Size() {
		cfg := harness.FlusherConfig{Job: fmt.Sprintf("on-n%d", i+1), Pause: 2 * slowTraffic, Window: 8, Addresses: func(int) []string { return c.Addresses(i) }}
		if i%2 == 0 {
			cfg.CheckpointMs = 100
		}
		p.flushers = append(p.flushers, harness.StartFlusher(c, cfg))
	}
	p.stop = p.feed.Flow(5, traffic)
	cfg := p.feed.Operator("counter")
	cfg.CheckpointMs = 100
	harness.StartOperator(t, cfg, c.Addresses())
	c.WaitStatus("counter", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	return p
}

// under goes through one partition and its end.
func (p *partitioned) under(x partition) {
	t, c := p.t, p.c
	t.Helper()
	p.goHome()
	before := c.Leader()
	others := c.Followers()
	var marks []*harness.Mark
	for _, f := range p.flushers {
		marks = append(marks, f.MarkNow(0))
	}
	began, longEnough := time.Now(), time.Duration(harness.PartitionTimeouts())*c.ElectionTimeout
	x.cut(c, before.Index, others)
	var gaps []time.Duration
	for _, m := range marks {
		gaps = append(gaps, m.Gap())
	}
	p.acked(50)
	c.WaitCheckpoint("counter", c.Completed("counter"))
	harness.Until(t, "the partition to last", func() error {
		if d := time.Since(began); d < longEnough {
			return errorf("%s of %s", d, longEnough)
		}
		return nil
	})
	during := c.Leader()
	if x.lonely != nil {
		p.checkLonely(x.name, x.lonely(before.Index, others), before.Term)
	}
	c.Heal()
	for i := range c.Size() {
		c.WaitCaughtUp(i)
	}
	c.WaitForAllToKnow()
	after := c.Leader()
	p.acked(20)
	p.feed.CheckCheckpoint(c, "counter", nil, c.ReadCheckpoint("counter", c.Completed("counter")))
	t.Logf("%s: gaps of the operators %s; term %d before, %d during, %d after",
		x.name, Distribution(gaps), before.Term, during.Term, after.Term)
	if grown := after.Term - before.Term; grown > maxTerms {
		t.Errorf("%s: %d terms, at most %d were needed", x.name, grown, maxTerms)
	}
}

// checkLonely compares the term of a node that hears nobody: one more if it was
// a candidate already.
func (p *partitioned) checkLonely(name string, node int, before uint64) {
	p.t.Helper()
	var term uint64
	harness.Until(p.t, "the term of "+p.c.Node(node).Name, func() (err error) {
		term, err = p.c.Term(node)
		return err
	})
	if term > before+1 {
		p.t.Errorf("%s: %s, which hears nobody, is in term %d; it was cut off in term %d", name, p.c.Node(node).Name, term, before)
	}
}

// goHome waits until there is an operator on every node.
func (p *partitioned) goHome() {
	p.t.Helper()
	p.c.WaitForAllToKnow()
	for i, f := range p.flushers {
		harness.Until(p.t, "an operator on "+p.c.Node(i).Name, func() error {
			if at := f.HostIndex(0); at != i {
				f.GoHome()
				return errorf("it is on node %d", at)
			}
			return f.Err()
		})
	}
	p.acked(10)
}

func (p *partitioned) acked(n uint64) {
	p.t.Helper()
	for _, f := range p.flushers {
		f.WaitAcked(n)
	}
}
