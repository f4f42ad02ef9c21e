//go:build full

package sicknode

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The roles of the node that fails. A host usually also publishes the job's output.
const (
	host       = "host"
	leader     = "leader"
	leaderHost = "leader-and-host"
	agent      = "agent"
	// The publisher of a file sink need not be a host.
	publisher = "publisher"
)

// applies reports whether a fault of a node in a role could affect a workload.
func applies(w workload, role string, f fault) bool {
	isView, isSQL := strings.HasSuffix(w.name, "view"), w.name == "sql" || strings.HasSuffix(w.name, "view")
	switch {
	case f.name == "split" || w.name == "wide-view":
		return w.name == "wide-view" && role == host && (f.name == "split" || f.needs == nothing)
	case f.name == "no-clients":
		return !isSQL && role == host
	case role == agent:
		return !isSQL && f.needs == nothing
	case role == leader:
		return f.needs == nothing || strings.HasPrefix(f.name, "storage") || isView && strings.HasPrefix(f.name, "service")
	}
	return true
}

func TestSickNode(t *testing.T) {
	for _, w := range workloads {
		for _, role := range []string{host, leader, leaderHost, agent} {
			for _, f := range faults {
				if applies(w, role, f) {
					t.Run(w.name+"."+role+"."+f.name, func(t *testing.T) {
						t.Parallel()
						t.Logf("the output paused for %.1f s", survive(t, w, role, f, 0).Seconds())
					})
				}
			}
		}
	}
}

// TestEachWorkload is a sample of the matrix that needs no root.
func TestEachWorkload(t *testing.T) {
	for _, row := range []string{
		"go.host.frozen", "python.host.no-clients", "java.host.frozen", "typescript.host.isolated", "sql.leader-and-host.isolated", "view.host.killed",
	} {
		t.Run(row, func(t *testing.T) {
			t.Parallel()
			w, role, f := parseRow(row)
			t.Logf("the output paused for %.1f s", survive(t, w, role, f, 0).Seconds())
		})
	}
}

// parseRow takes the name of a subtest of TestSickNode apart.
func parseRow(row string) (w workload, role string, f fault) {
	parts := strings.Split(row, ".")
	f = faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == parts[2] })]
	return workloadNamed(parts[0]), parts[1], f
}

// survive runs a job through a fault, and returns the pause in its output. The fault strikes `phase` after a commit.
func survive(t testing.TB, w workload, role string, f fault, phase time.Duration) time.Duration {
	r := newRig(t, f)
	first := 0
	if role == agent {
		first = r.c.MustAddAgent()
	}
	j := w.start(r, first)
	finish := r.flow(j)
	r.awaitOutput(j, 1)
	if f.name == "split" {
		r.awaitSpread(j)
	}
	onlyPublishes := strings.HasPrefix(f.name, "service") && (w.name == "go" || w.name == "python") // these programs read Kafka themselves
	victim := r.cast(j, role, onlyPublishes)
	r.awaitOutput(j, j.sent.Load()+1)
	<-time.After(phase)
	struck := time.Now()
	f.cause(r, victim)
	r.awaitOutput(j, j.sent.Load()+1)
	r.awaitFinding(victim, f.findings)
	r.awaitOutput(j, j.sent.Load()+1)
	finish()
	return j.pause(struck)
}

// awaitSpread waits until a job has subtasks on several nodes. A job may start on the node whose slots were the first to open.
func (r *rig) awaitSpread(j *job) {
	require.NoError(r.t, harness.Soon(balancedAfter+harness.Patience(), func() error {
		subtasks := r.c.MustDescribe(j.name).GetSubtasks()
		for _, s := range subtasks {
			if s.GetNodeId() != subtasks[0].GetNodeId() {
				return nil
			}
		}
		return errors.New("the job stays on one node")
	}))
}

// cast moves the leadership so that a node has the given role, and returns that node. With byPublisher, the publisher counts as the host.
func (r *rig) cast(j *job, role string, byPublisher bool) int {
	d := r.c.WaitJob(j.name, "a host", func(d *holdfastv1.JobDescription) error {
		if d.GetSummary().GetStatus() != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return errors.New("the job does not run")
		}
		return nil
	})
	if role == publisher {
		return r.c.NodeIndex(d.GetSinks()[0].GetNodeId())
	}
	hosting := r.c.NodeIndex(d.GetSubtasks()[0].GetNodeId())
	if byPublisher {
		hosting = r.c.NodeIndex(d.GetSinks()[0].GetNodeId())
	}
	switch role {
	case leaderHost:
		r.lead(hosting)
	case host, leader: // the other follower gets the rest of a wide job, which then suffers from a cut between the followers
		load := map[int]int{}
		for _, s := range d.GetSubtasks() {
			load[r.c.NodeIndex(s.GetNodeId())]++
		}
		r.lead(slices.MinFunc(others(hosting), func(a, b int) int { return load[a] - load[b] }))
	}
	if role == leader {
		return r.c.Leader().Index
	}
	return hosting
}
