package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// maxEvents limits the number of events of each kind in a timeline, so that failure events do not crowd out release events.
const maxEvents = 32

type timeline []*holdfastv1.JobEvent

func (t *timeline) add(timeMs int64, kind holdfastv1.JobEventKind, format string, args ...any) *holdfastv1.JobEvent {
	e := &holdfastv1.JobEvent{TimeMs: timeMs, Kind: kind, Text: fmt.Sprintf(format, args...)}
	*t = append(*t, e)
	return e
}

// Timeline returns what has happened to a job, oldest first. The parameter `records` holds all jobs with the job's name, in order
// of creation.
func Timeline(records []*internalv1.Job, samples []*holdfastv1.JobSample) []*holdfastv1.JobEvent {
	var t timeline
	replaced := map[string]*internalv1.Job{}
	for _, j := range records {
		t.addBeginning(j, replaced[j.JobId])
		replaced[j.ReplacedByJobId] = j
		for _, x := range j.Exceptions {
			t.add(x.TimeMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_FAILURE, "%s", failureText(x)).Exception = x
		}
		if coordinator.Ended(j.Status) && j.ReplacedByJobId == "" && !j.Candidate {
			t.add(j.EndedMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_STATUS, "The job ended as %s", strings.TrimPrefix(j.Status.String(), "JOB_STATUS_"))
		}
	}
	for i := 1; i < len(samples); i++ {
		t.addChanges(samples[i-1], samples[i])
	}
	return t.newest()
}

// addBeginning adds the event for the start of job j. `before` is the job that j replaced, or nil.
func (t *timeline) addBeginning(j, before *internalv1.Job) {
	const release = holdfastv1.JobEventKind_JOB_EVENT_KIND_RELEASE
	version, beganMs := fmt.Sprintf("Generation %d", coordinator.GenerationOf(j)), cmp.Or(j.BeganMs, j.CreatedMs)
	if j.Release != "" {
		version += " (release " + j.Release + ")"
	}
	switch {
	case j.Candidate && !j.Rescales && coordinator.Ended(j.Status):
		t.add(j.EndedMs, release, "%s did not take over", version)
	case j.Candidate:
	case j.Rescales && before != nil && coordinator.GenerationOf(before) == coordinator.GenerationOf(j):
		t.add(before.EndedMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_RESCALE, "Rescaled from %d to %d subtasks", subtasks(before), subtasks(j))
	case j.Difference != "":
		t.add(beganMs, release, "%s started: %s", version, j.Difference)
	default:
		t.add(beganMs, release, "%s started", version)
	}
}

func subtasks(j *internalv1.Job) (n int) {
	coordinator.ForSubtasks(j, func(*internalv1.Vertex, *internalv1.Subtask) { n++ })
	return n
}

func failureText(x *holdfastv1.ExceptionRecord) string {
	who := "The job"
	if x.OperatorUid != "" {
		who = fmt.Sprintf("Subtask %s/%d", x.OperatorUid, x.SubtaskIndex)
	}
	if x.ExceptionClass == holdfastv1.ExceptionClass_EXCEPTION_CLASS_LOST {
		return who + " was lost"
	}
	return who + " failed"
}

// addChanges adds events for the differences between two consecutive samples.
func (t *timeline) addChanges(before, s *holdfastv1.JobSample) {
	const suspended = holdfastv1.JobStatus_JOB_STATUS_SUSPENDED
	if s.Restarts > before.Restarts {
		t.add(s.TimeMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_RESTART, "The job restarted (restart %d)", s.Restarts)
	}
	if s.Status == suspended && before.Status != suspended {
		t.add(s.TimeMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_STATUS, "The job was suspended")
	} else if s.Status != suspended && before.Status == suspended {
		t.add(s.TimeMs, holdfastv1.JobEventKind_JOB_EVENT_KIND_STATUS, "The job was resumed")
	}
}

// `newest` returns copies of the newest events of each kind, in order and without stack traces.
func (t timeline) newest() (out []*holdfastv1.JobEvent) {
	slices.SortStableFunc(t, func(a, b *holdfastv1.JobEvent) int { return cmp.Compare(a.TimeMs, b.TimeMs) })
	seen := map[holdfastv1.JobEventKind]int{}
	for _, e := range slices.Backward(t) {
		seen[e.Kind]++
		if seen[e.Kind] <= maxEvents {
			e = proto.CloneOf(e)
			delete(e.Exception.GetError().GetMetadata(), "stack")
			out = append(out, e)
		}
	}
	slices.Reverse(out)
	return out
}
