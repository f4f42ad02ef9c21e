//go:build full

package sicknode

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// In these tests no node is sick, although it may look so. The work must stay where it is.

// balancedAfter is when the leader has spread new jobs over the nodes. A served view moves only at its periodic checkpoint, once a minute.
const balancedAfter = 70 * time.Second

func TestOverload_NoJobFailsAndWorkStays(t *testing.T) {
	const mostMoves = 2
	r := newRig(t, fault{})
	c := r.startCrowd("go", "python", "java", "sql", "wide-view")
	c.watch(balancedAfter, func() {})
	c.moves = 0
	length := harness.Overload()
	for range 2 * runtime.NumCPU() {
		busy, err := harness.Spawn(harness.Command{Path: "bash", Args: []string{"-c", fmt.Sprintf("while ((SECONDS <= %.0f)); do :; done", length.Seconds())}})
		require.NoError(t, err)
		t.Cleanup(busy.Kill)
	}
	began := time.Now()
	c.watch(length, func() {})
	c.finish(began)
	t.Logf("in %s of overload, the work moved %d times", length, c.moves)
	if c.moves > mostMoves {
		t.Errorf("the work may move at most %d times", mostMoves)
	}
}

// No attempt ends during the outage, so the jobs would survive it with any restart strategy.
func TestKafkaOutage_EndsNoAttemptAndBlamesNoNode(t *testing.T) {
	const outlastsRequests = 70 * time.Second
	for name, outage := range map[string]struct{ begin, end func(*kafka.Cluster) }{
		"killed": {func(k *kafka.Cluster) { k.Kill(0) }, (*kafka.Cluster).StartAll},
		"frozen": {func(k *kafka.Cluster) { k.Freeze(0) }, func(k *kafka.Cluster) { k.Thaw(0) }},
	} {
		t.Run(name, func(t *testing.T) {
			k := kafka.Own(t, 1, 256) // two brokers that start at once would choose the same port
			t.Parallel()
			r := newRig(t, fault{})
			r.broker = k
			c := r.startCrowd("go", "python", "java", "sql")
			c.watch(r.c.SessionTimeout+5*time.Second, func() {}) // the leader spreads the jobs
			c.moves = 0
			blamesNoNode := func() {
				if out, _, _ := r.c.CommandLine().Run("cluster", "status"); strings.Contains(out, "other nodes do") || strings.Contains(out, "could not publish") {
					t.Fatalf("the status blames a node:\n%s", out)
				}
			}
			began := time.Now()
			outage.begin(k)
			c.watch(cmp.Or(harness.BrokerOutage(), outlastsRequests), blamesNoNode)
			if out := r.c.CommandLine().Must("cluster", "status", "--check"); !strings.Contains(out, "cannot reach the server at "+k.Bootstrap) {
				t.Errorf("the status does not name the broker:\n%s", out)
			}
			outage.end(k)
			c.finish(began)
			blamesNoNode()
			if c.moves > 0 {
				t.Errorf("the work moved %d times", c.moves)
			}
		})
	}
}

func TestStall_OfTheOnlyNodeEndsNoAttempt(t *testing.T) {
	const outlastsFailover = 7 * time.Second
	r := &rig{t: t, c: harness.Processes(t, harness.Options{Size: 1, Files: true})}
	c := r.startCrowd("go", "python-on-nodes", "sql")
	c.watch(2*time.Second, func() {}) // the workers learn their timeout
	began := time.Now()
	r.c.Freeze(0)
	<-time.After(outlastsFailover)
	r.c.Thaw(0)
	c.finish(began)
	if c.moves > 0 {
		t.Errorf("the jobs restarted %d times", c.moves)
	}
}

// A crowd is several jobs under traffic, whose moves are counted.
type crowd struct {
	r       *rig
	members []*member
	moves   int
}

type member struct {
	*job
	workload string
	finish   func()
	// `places` says where the job's attempts and publishers were at the last look, and lostMs is the time of its newest lost attempt.
	places string
	lostMs int64
}

// startCrowd starts the named workloads, and waits for their first output.
func (r *rig) startCrowd(names ...string) *crowd {
	c := &crowd{r: r}
	for i, name := range names {
		j := workloadNamed(name).start(r, i%r.c.Size())
		c.members = append(c.members, &member{job: j, workload: name, finish: r.flow(j)})
		r.awaitOutput(j, 1)
	}
	return c
}

// watch looks at the jobs and calls `check` once a second, for the given time.
func (c *crowd) watch(length time.Duration, check func()) {
	for end := time.Now().Add(length); time.Now().Before(end); <-time.After(time.Second) {
		c.look()
		check()
	}
}

// look ends the test if a job has failed, and counts a move for each job that has new attempts or publishers.
func (c *crowd) look() {
	t := c.r.t
	for _, m := range c.members {
		d := c.r.c.MustDescribe(m.name)
		lost := map[uint64]bool{} // two attempts may have been lost since the last look
		lostMs := m.lostMs
		for _, e := range d.GetExceptions() {
			if e.GetExceptionClass() != holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST {
				t.Fatalf("%s has failed: %v", m.workload, e)
			}
			if e.GetTimeMs() > m.lostMs {
				t.Logf("%s has lost an attempt: %s", m.workload, e.GetError().GetMessage())
				lost[e.GetAttempt()] = true
				lostMs = max(lostMs, e.GetTimeMs())
			}
		}
		switch status := d.GetSummary().GetStatus(); status {
		case holdfastv1.JobStatus_JOB_STATUS_RUNNING:
		case holdfastv1.JobStatus_JOB_STATUS_RESTARTING:
			continue
		default:
			t.Fatalf("%s is %s: %v", m.workload, status, d.GetReason())
		}
		places := placesOf(d)
		if m.places != "" && places != m.places {
			t.Logf("%s has moved at %s from %s to %s", m.workload, time.Now().Format(time.TimeOnly), m.places, places)
			c.moves += max(1, len(lost))
		}
		m.places = places
		m.lostMs = lostMs
	}
}

func placesOf(d *holdfastv1.JobDescription) string {
	var places []string
	for _, s := range d.GetSubtasks() {
		places = append(places, fmt.Sprintf("attempt %d on %s", s.GetAttempt(), s.GetNodeName()))
	}
	for _, s := range d.GetSinks() {
		places = append(places, "sink on "+s.GetNodeName())
	}
	return strings.Join(slices.Compact(places), ", ")
}

// finish waits for new output of each job, and compares all of the output. It logs the longest pauses since the given time.
func (c *crowd) finish(since time.Time) {
	for _, m := range c.members {
		c.r.awaitOutput(m.job, m.sent.Load()+1)
		m.finish()
		c.r.t.Logf("%s: %d records, and a longest pause of %.1f s", m.workload, m.sent.Load(), m.pause(since).Seconds())
	}
	c.look()
}
