package driver

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `standbys` returns a job's free streams on hosts that have reported recently, sorted by node and session. A slot runs at most one
// subtask, so the other streams of a busy slot are left out: such streams come from a dead host's last report, or have not resumed
// yet.
func (d *Driver) standbys(now time.Time, view *coordinator.View, jobID string) []standby {
	var out []standby
	running := map[string]bool{}
	if j := view.JobRecord(jobID); j != nil {
		coordinator.ForSubtasks(j, func(_ *internalv1.Vertex, st *internalv1.Subtask) {
			if st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				running[st.InstanceId] = true
			}
		})
	}
	for node, r := range d.reports {
		if now.Sub(r.at) > d.cfg.NodeSilence || r.draining || d.isDismissing(node, jobID) {
			continue
		}
		for _, s := range r.byJob[jobID] {
			_, busy := view.HeldBy(s.SessionId)
			if !busy && !running[s.InstanceId] && !d.exited(s.ProcessId) && !d.isAbandoned(now, node, s.SessionId) {
				out = append(out, standby{node, r.incarnation, s, false})
			}
		}
	}
	slices.SortFunc(out, func(a, b standby) int { return compareStrings(a.node, b.node, a.SessionId, b.SessionId) })
	d.markOutdated(out)
	return out
}

type standby struct {
	node, incarnation string
	*internalv1.OperatorStream
	// `outdated` is set if a newer release of the same attached program also has free streams.
	outdated bool
}

func compareStrings(a1, b1, a2, b2 string) int {
	switch {
	case a1 < b1:
		return -1
	case a1 > b1:
		return 1
	case a2 < b2:
		return -1
	case a2 > b2:
		return 1
	}
	return 0
}

// `slots` holds the free streams, and counts the subtasks that each process has been given.
type slots struct {
	free []standby
	load map[string]int
	// `planned` maps a subtask to the instance id of the slot that the subtask should move to.
	planned map[uint64]string
}

func newSlots(free []standby) *slots { return &slots{free: free, load: map[string]int{}} }

func (s *slots) copy() *slots { return &slots{slices.Clone(s.free), maps.Clone(s.load), s.planned} }

// `before` reports whether x is a better choice than y. It prefers the newer release, then the program with fewer operators, and
// then the process with fewer subtasks. A program with more operators is saved for subtasks that may need those operators.
func (s *slots) before(x, y standby) bool {
	if x.outdated != y.outdated {
		return y.outdated
	}
	if a, b := len(x.OperatorUids), len(y.OperatorUids); a != b {
		return a < b
	}
	return s.load[x.ProcessId] < s.load[y.ProcessId]
}

// `pick` matches subtasks with streams. A subtask gets its previous or planned slot if possible, and otherwise the best free one.
// `missing` lists the subtasks that got none.
func (s *slots) pick(view *coordinator.View, want []coordinator.SubtaskRef) (out []*internalv1.AssignTarget, missing []coordinator.SubtaskRef) {
	var matches []match
	for _, w := range want {
		best := -1
		for i, x := range s.free {
			if !runs(x, w) || !mayHost(view, w, x) {
				continue
			}
			if x.InstanceId == cmp.Or(w.Subtask.InstanceId, s.planned[w.Subtask.Id]) && !x.outdated {
				best = i
				break
			}
			if best < 0 || s.before(x, s.free[best]) {
				best = i
			}
		}
		if best < 0 {
			missing = append(missing, w)
			continue
		}
		x := s.free[best]
		s.free = slices.Delete(s.free, best, best+1)
		s.load[x.ProcessId]++
		matches = append(matches, match{w, x})
	}
	if len(missing) == 0 && s.planned == nil {
		s.nearFiles(view, matches)
	}
	for _, pair := range matches {
		w, x := pair.want, pair.slot
		out = append(out, &internalv1.AssignTarget{
			SubtaskId: w.Subtask.Id, ExpectedToken: w.Subtask.FencingToken, NodeId: x.node, Incarnation: x.incarnation,
			SessionId: x.SessionId, InstanceId: x.InstanceId, ProcessId: x.ProcessId,
		})
	}
	return out, missing
}

// `runs` reports whether a stream can run a subtask. The stream's program must contain the code.
func runs(s standby, w coordinator.SubtaskRef) bool {
	return coordinator.RunsAll(s.OperatorUids, w.Vertex.Chain)
}

// mayHost reports whether the node of a stream can host the state of a subtask.
func mayHost(view *coordinator.View, w coordinator.SubtaskRef, s standby) bool {
	if !coordinator.OnHost(w.Job) {
		return true
	}
	n := view.NodeRecord(s.node)
	return n != nil && n.Incarnation == s.incarnation && slices.Contains(n.StateBackends, w.Job.Spec.StateBackend.Name) &&
		(!coordinator.HasHome(w.Job) || coordinator.IsHome(w.Subtask, s.node, s.incarnation))
}

// Programs that attach to a job have no generations. The streams of a new release simply exist next to those of the old release
// until the old processes stop. When the first old process stops, the region of that process restarts and all subtasks move to the
// new release, so stopping the other processes causes no restart.

// noteReleases records when each release of an attached program first appears in a host's report. The releases in a host's first
// report predate this leader, so the order in which they started is unknown.
func (d *Driver) noteReleases(now time.Time, streams []*internalv1.OperatorStream, first bool) {
	if first && now.Sub(d.since) < d.cfg.SessionTimeout {
		now = d.since
	}
	if d.releases == nil {
		d.releases = map[string]time.Time{}
	}
	for _, s := range streams {
		if _, known := d.releases[s.Release]; known || s.Release == "" {
			continue
		}
		d.releases[s.Release] = now
	}
	if len(d.releases) == 0 {
		return
	}
	there := map[string]bool{}
	for _, r := range d.reports {
		for _, s := range r.streams {
			there[s.Release] = true
		}
	}
	// A release that returns later counts as new, because the user has rolled back to it.
	maps.DeleteFunc(d.releases, func(release string, _ time.Time) bool { return !there[release] })
}

// markOutdated marks the streams of attached programs for which a newer release also has free streams.
func (d *Driver) markOutdated(free []standby) {
	if len(d.releases) < 2 {
		return
	}
	for i, x := range free {
		free[i].outdated = x.Release != "" && slices.ContainsFunc(free, func(y standby) bool {
			return y.Release != "" && d.releases[y.Release].After(d.releases[x.Release]) && slices.Equal(x.OperatorUids, y.OperatorUids)
		})
	}
}
