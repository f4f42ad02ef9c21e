package coordinator

import (
	"cmp"
	"iter"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `resources` lists the resources that have quotas.
var resources = []holdfastv1.Resource{logBytes, storageBytes, subtaskCount}

// CountedJobs yields the jobs that count against quotas: the current generation of each job that has not ended.
func (view *View) CountedJobs() iter.Seq[jobState] {
	return func(yield func(jobState) bool) {
		for _, j := range view.jobs {
			if !Ended(j.Status) && !j.Candidate && !yield(j) {
				return
			}
		}
	}
}

// QuotaSubjects lists the quotas that a job counts against, the narrowest first.
func QuotaSubjects(j jobState) []string {
	if j.Owner == "" {
		return []string{JobSubject + j.Spec.Name, ClusterSubject}
	}
	return []string{JobSubject + j.Spec.Name, UserSubject + j.Owner, ClusterSubject}
}

// QuotaUse returns how much of a resource a job uses.
func (view *View) QuotaUse(j jobState, r holdfastv1.Resource) (n uint64) {
	switch {
	case r == subtaskCount:
		return uint64(CountSubtasks(j))
	case r == storageBytes:
		return storedBytes(j)
	case !OnHost(j):
		ForSubtasks(j, func(_ vertexState, st subtaskState) { n += view.keyed.Bytes(st.Id) })
	}
	return n
}

// storedBytes returns the total size of a job's retained checkpoint files and unpublished output. Each file is counted once.
func storedBytes(j jobState) (n uint64) {
	seen := map[string]bool{"": true}
	for _, c := range j.History {
		for i := 0; c.Retained && i < len(c.Acks); i++ {
			for _, h := range c.Acks[i].Handles {
				if !seen[h.File] {
					seen[h.File], n = true, n+h.Size
				}
			}
		}
	}
	for _, s := range j.Sinks {
		for _, f := range unitFiles(s.Units...) {
			n += f.Size
		}
	}
	return n
}

// Usage lists the resource usage of the cluster, of each user and of each job, sorted by subject and resource.
func (view *View) Usage() []*holdfastv1.Usage {
	var all []*holdfastv1.Usage
	for _, r := range resources {
		used := map[string]uint64{ClusterSubject: 0}
		for j := range view.CountedJobs() {
			n := view.QuotaUse(j, r)
			for _, subject := range QuotaSubjects(j) {
				used[subject] += n
			}
		}
		for subject, n := range used {
			all = append(all, &holdfastv1.Usage{Subject: subject, Resource: r, Used: n, Limit: view.QuotaLimit(subject, r)})
		}
	}
	slices.SortFunc(all, func(a, b *holdfastv1.Usage) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Resource, b.Resource))
	})
	return all
}

// UsageOf lists the resources that a job uses. It also lists the usage of the job's owner and of the cluster, for each resource on
// which they have a quota.
func (view *View) UsageOf(jobID string) (all []*holdfastv1.Usage) {
	j := view.byID[jobID]
	if j == nil || Ended(j.Status) || j.Candidate {
		return nil
	}
	for _, r := range resources {
		own := view.QuotaUse(j, r)
		for i, subject := range QuotaSubjects(j) {
			u := &holdfastv1.Usage{Subject: subject, Resource: r, Used: own, Limit: view.QuotaLimit(subject, r)}
			if own == 0 || i > 0 && u.Limit == 0 {
				continue
			}
			for other := range view.CountedJobs() {
				if i > 0 && other != j && (subject == ClusterSubject || other.Owner == j.Owner) {
					u.Used += view.QuotaUse(other, r)
				}
			}
			all = append(all, u)
		}
	}
	return all
}

// LogUsage returns the number of state bytes that a job keeps in the log, and the job's own quota for those bytes. A limit of 0
// means unlimited.
func (view *View) LogUsage(jobID string) (used, limit uint64) {
	j := view.byID[jobID]
	if j == nil {
		return 0, 0
	}
	return view.QuotaUse(j, logBytes), view.QuotaLimit(JobSubject+j.Spec.Name, logBytes)
}

// JobsInLog yields the id of each job whose state is in the log, together with the ids of its subtasks. The jobs include ended jobs
// that keep their state.
func (view *View) JobsInLog() iter.Seq2[string, []uint64] {
	return func(yield func(string, []uint64) bool) {
		var ids []uint64
		for _, j := range view.jobs {
			if OnHost(j) {
				continue
			}
			ids = ids[:0]
			ForSubtasks(j, func(_ vertexState, st subtaskState) { ids = append(ids, st.Id) })
			if !yield(j.JobId, ids) {
				return
			}
		}
	}
}

// Runs reports whether a job's subtasks are running or may be assigned.
func (view *View) Runs(jobID string) bool {
	j := view.byID[jobID]
	return j != nil && Assignable(j.Status) && !j.Candidate
}
