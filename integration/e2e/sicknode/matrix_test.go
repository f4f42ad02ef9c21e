//go:build full

package sicknode

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The roles of the node that fails. A host also publishes the job's output.
const (
	host       = "host"
	leader     = "leader"
	leaderHost = "leader-and-host"
	agent      = "agent"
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
		return f.needs == nothing || f.name == "storage-read-only" || isView && strings.HasPrefix(f.name, "service")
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
						t.Logf("the output paused for %.1f s", survive(t, w, role, f).Seconds())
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
			t.Logf("the output paused for %.1f s", survive(t, w, role, f).Seconds())
		})
	}
}

// parseRow takes the name of a subtest of TestSickNode apart.
func parseRow(row string) (w workload, role string, f fault) {
	parts := strings.Split(row, ".")
	w = workloads[slices.IndexFunc(workloads, func(w workload) bool { return w.name == parts[0] })]
	f = faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == parts[2] })]
	return w, parts[1], f
}

// BenchmarkPause reports the longest time without committed output, as the median of five new clusters.
func BenchmarkPause(b *testing.B) {
	for _, row := range []string{
		"go.host.killed", "typescript.host.killed", "sql.host.killed", "view.host.killed", "view.leader-and-host.killed",
		"python.host.frozen", "java.leader-and-host.frozen", "view.host.frozen", "sql.host.isolated", "go.host.mute",
		"go.host.service-hangs", "view.host.service-hangs", "sql.host.service-refuses", "python.host.disk-full", "sql.host.disk-hangs",
		"go.host.storage-read-only",
	} {
		w, role, f := parseRow(row)
		b.Run(row, func(b *testing.B) {
			var pauses []time.Duration
			for range 5 {
				b.Run("turn", func(b *testing.B) { pauses = append(pauses, survive(b, w, role, f)) })
			}
			slices.Sort(pauses)
			b.Run("all", func(b *testing.B) {
				b.ReportMetric(pauses[len(pauses)/2].Seconds(), "s-median")
				b.ReportMetric(pauses[len(pauses)-1].Seconds(), "s-longest")
			})
		})
	}
}

// survive runs a job through a fault, and returns the pause in its output.
func survive(t testing.TB, w workload, role string, f fault) time.Duration {
	r := newRig(t, f)
	first := 0
	if role == agent {
		first = r.c.MustAddAgent()
	}
	j := w.start(r, first)
	finish := r.flow(j)
	r.awaitOutput(j, 1)
	victim := r.cast(j, role)
	r.awaitOutput(j, j.sent.Load()+1)
	struck := time.Now()
	f.cause(r, victim)
	r.awaitOutput(j, j.sent.Load()+1)
	r.awaitFinding(victim, f.findings)
	r.awaitOutput(j, j.sent.Load()+1)
	finish()
	return j.pause(struck)
}

// cast moves the leadership so that a node has the given role, and returns that node.
func (r *rig) cast(j *job, role string) int {
	d := r.c.WaitJob(j.name, "a host", func(d *holdfastv1.JobDescription) error {
		if d.GetSummary().GetStatus() != holdfastv1.JobStatus_JOB_STATUS_RUNNING {
			return errors.New("the job does not run")
		}
		return nil
	})
	hosting := r.c.NodeIndex(d.GetSubtasks()[0].GetNodeId())
	switch role {
	case leaderHost:
		r.lead(hosting)
	case host, leader:
		r.lead(others(hosting)[0])
	}
	if role == leader {
		return r.c.Leader().Index
	}
	return hosting
}
