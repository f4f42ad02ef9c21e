package history

import (
	"time"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// Subtasks report their rate over one heartbeat of three seconds, so a Step contains one or two reports. While the rate is steady,
// the count of records therefore yields between 0.6 and 1.2 times that rate.
const leastSteady, mostSteady = 0.5, 1.25

// reading measures how fast a job's sources read. It works from their count of records, because a reported rate covers only a part
// of a Step, and would miss bursts.
type reading struct {
	jobID string
	// `attempt` is the newest attempt of a source that the count includes.
	attempt uint64
}

// `measure` sets the count and the rate of the sample s, whose rate is the reported one so far. `before` is the job's previous
// sample, or nil.
func (r *reading) measure(s, before *holdfastv1.JobSample, d *holdfastv1.JobDescription, j *internalv1.Job) {
	chains := jobview.Of(d)
	if r.jobID != j.GetJobId() && d.GetSummary().GetGeneration() <= 1 && j.GetCreatedMs() > since(s, before) {
		before = &holdfastv1.JobSample{TimeMs: s.TimeMs - Step.Milliseconds(), RecordsRead: new(chains.Read(j.GetRestore().GetTotals()))}
	}
	r.jobID = j.GetJobId()
	if before != nil {
		s.RecordsRead = before.RecordsRead
	}
	count := chains.Read(d.GetTotals())
	complete, newest, sinceRestart := r.attempts(chains)
	read := count - s.GetRecordsRead()
	switch {
	case s.RecordsRead == nil:
		if complete {
			s.RecordsRead, r.attempt = &count, newest
		}
		return
	case count == 0: // nothing was read yet, or the client library keeps no totals
		return
	case read < 0 && !complete: // the count is too low while a report is missing
		return
	case read < 0: // a restart has set the count back
		read = sinceRestart
	}
	s.RecordsRead = &count
	if complete {
		r.attempt = newest
	}
	counted := float64(read) / (time.Duration(max(s.TimeMs-before.GetTimeMs(), 1)) * time.Millisecond).Seconds()
	if reported := s.GetRecordsPerSecond(); counted < leastSteady*reported || counted > mostSteady*reported {
		s.RecordsPerSecond = &counted
	}
}

// `since` returns the time from which a job counts as new to the history.
func since(s, before *holdfastv1.JobSample) int64 {
	if before == nil {
		return s.TimeMs - 2*Step.Milliseconds()
	}
	return before.TimeMs
}

// `attempts` reports whether all subtasks of the sources have reported their counts. It also returns their newest attempt, and the
// records of the attempts that have begun since the last complete count.
func (r *reading) attempts(chains jobview.Graph) (complete bool, newest uint64, sinceRestart int64) {
	complete = true
	for _, c := range chains {
		if len(c.Inputs) > 0 {
			continue
		}
		for _, s := range c.Subtasks {
			complete = complete && (s.Flow != nil || s.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED)
			newest = max(newest, s.Attempt)
			if r.attempt != 0 && s.Attempt > r.attempt {
				sinceRestart += int64(s.Flow.GetRecords())
			}
		}
	}
	return complete, newest, sinceRestart
}
