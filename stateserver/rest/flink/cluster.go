package flink

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/version"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// refreshMs is Flink's default of web.refresh-interval.
const refreshMs = 3000

func (a *API) config(r *http.Request) (any, error) {
	d, err := a.cluster.Describe(r.Context(), &holdfastv1.ClusterServiceDescribeRequest{})
	return object{
		"refresh-interval": refreshMs, "timezone-name": "Coordinated Universal Time", "timezone-offset": 0,
		"flink-version": flinkVersion, "flink-revision": "holdfast " + d.GetServerVersion(),
		"features": object{"web-submit": false, "web-cancel": true, "web-rescale": true, "web-history": false},
	}, err
}

// allJobs returns a full description of each active job, and only a summary of each ended job.
func (a *API) allJobs(ctx context.Context) ([]*holdfastv1.JobDescription, error) {
	list, err := a.jobs.List(ctx, &holdfastv1.ListRequest{})
	if err != nil {
		return nil, err
	}
	var all []*holdfastv1.JobDescription
	for _, s := range list.Jobs {
		if coordinator.Ended(s.Status) {
			all = append(all, &holdfastv1.JobDescription{Summary: s})
			continue
		}
		j, err := a.current(ctx, s.JobId)
		switch {
		case err == nil:
			all = append(all, j.JobDescription)
		case status.Code(err) != codes.NotFound:
			return nil, err
		}
	}
	return all, nil
}

// overview returns the cluster overview. Workers count as task managers, and a slot runs one subtask.
func (a *API) overview(r *http.Request) (any, error) {
	all, err := a.allJobs(r.Context())
	if err != nil {
		return nil, err
	}
	workers, used, free, jobs := map[string]bool{}, 0, 0, map[string]int{}
	for _, d := range all {
		if coordinator.Ended(d.Summary.Status) {
			jobs[jobState(d.Summary)]++
			continue
		}
		jobs[running]++
		free += int(d.StandbySlots)
		for _, s := range d.Subtasks {
			if s.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
				workers[s.ProcessId] = true
				used++
			}
		}
	}
	return object{
		"taskmanagers": len(workers), "slots-total": used + free, "slots-available": free,
		"jobs-running": jobs[running], "jobs-finished": jobs[finished], "jobs-cancelled": jobs[canceled], "jobs-failed": jobs[failed],
		"flink-version": flinkVersion, "flink-commit": "holdfast " + version.Version,
	}, nil
}

func (a *API) jobIDs(r *http.Request) (any, error) {
	list, err := a.jobs.List(r.Context(), &holdfastv1.ListRequest{})
	jobs := []object{}
	for _, s := range list.GetJobs() {
		jobs = append(jobs, object{"id": s.JobId, "status": jobState(s)})
	}
	return object{"jobs": jobs}, err
}

func (a *API) jobsOverview(r *http.Request) (any, error) {
	all, err := a.allJobs(r.Context())
	jobs := []object{}
	for _, d := range all {
		s, counts := d.Summary, countStates(d.Subtasks)
		if coordinator.Ended(s.Status) {
			counts[jobState(s)] = int(s.Subtasks)
		}
		tasks := map[string]int{"total": int(s.Subtasks)}
		for state, n := range counts {
			tasks[strings.ToLower(state)] = n
		}
		modified := max(s.CreatedMs, s.EndedMs)
		for _, x := range d.Exceptions {
			modified = max(modified, x.TimeMs)
		}
		jobs = append(jobs, withTimes(s, object{
			"jid": s.JobId, "name": s.Name, "state": jobState(s), "last-modification": modified, "tasks": tasks, "pending-operators": 0,
		}))
	}
	return object{"jobs": jobs}, err
}

// withTimes adds the start and end times of a job. Its vertices and subtasks get the same times.
func withTimes(s *holdfastv1.JobSummary, to object) object {
	to["start-time"], to["end-time"], to["duration"] = s.GetCreatedMs(), orUnknown(s.GetEndedMs()), duration(s)
	return to
}

func duration(s *holdfastv1.JobSummary) int64 {
	return max(cmp.Or(s.GetEndedMs(), now())-s.GetCreatedMs(), 0)
}

func orUnknown(ms int64) int64 { return cmp.Or(ms, unknown) }

func now() int64 { return time.Now().UnixMilli() }
