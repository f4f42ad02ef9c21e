// Package view defines the results that several groups of commands print. Its types define the CLI's JSON output: enum names have
// no prefix, numbers are numbers, and the output stays the same when the protos gain fields.
package view

import (
	"cmp"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// Job is the summary of a job.
type Job struct {
	JobID                     string `json:"job_id"`
	Name                      string `json:"name"`
	Status                    string `json:"status"`
	CreatedMs                 int64  `json:"created_ms"`
	EndedMs                   int64  `json:"ended_ms,omitempty"`
	Subtasks                  uint32 `json:"subtasks"`
	SubtasksRunning           uint32 `json:"subtasks_running"`
	LatestCompletedCheckpoint uint64 `json:"latest_completed_checkpoint"`
	Restarts                  uint64 `json:"restarts"`
	// CheckpointsHeld says why no periodic checkpoint begins, even though periodic checkpoints are enabled.
	CheckpointsHeld string `json:"checkpoints_held,omitempty"`
	// Problem says why the job's output may be stuck although the job runs.
	Problem    string `json:"problem,omitempty"`
	Generation uint32 `json:"generation,omitempty"`
	Release    string `json:"release,omitempty"`
	// RecordsPerSecond and Lag describe the sources. They are set only in a list of jobs.
	RecordsPerSecond *float64 `json:"records_per_second,omitempty"`
	Lag              *int64   `json:"lag,omitempty"`
	// Results is set for a SQL job whose input does not end.
	Results *jobview.Results `json:"results,omitempty"`
	Dropped
}

// JobOf converts the summary of a job.
func JobOf(j *holdfastv1.JobSummary) Job {
	j = cmp.Or(j, &holdfastv1.JobSummary{})
	return Job{
		JobID: j.GetJobId(), Name: j.GetName(), Status: StatusName(j.GetStatus()),
		CreatedMs: j.GetCreatedMs(), EndedMs: j.GetEndedMs(),
		Subtasks: j.GetSubtasks(), SubtasksRunning: j.GetSubtasksRunning(),
		LatestCompletedCheckpoint: j.GetLatestCompletedCheckpoint(), Restarts: j.GetRestarts(),
		CheckpointsHeld: j.GetCheckpointsHeld(), Problem: j.GetProblem(), Generation: j.GetGeneration(), Release: j.GetRelease(),
		RecordsPerSecond: j.RecordsPerSecond, Lag: j.Lag, Results: jobview.ResultsOf(j),
		Dropped: Dropped{j.GetLate(), j.GetSkipped(), j.GetDeadLettered()},
	}
}

// StatusName returns a job's status without the enum's prefix.
func StatusName(s holdfastv1.JobStatus) string {
	return strings.TrimPrefix(s.String(), "JOB_STATUS_")
}

// Error is an error that the cluster reported.
type Error struct {
	Reason   string            `json:"reason"`
	Message  string            `json:"message"`
	Metadata map[string]string `json:"metadata,omitempty"`
}

// ErrorOf converts an error, which may be nil.
func ErrorOf(e *holdfastv1.Error) *Error {
	if e == nil {
		return nil
	}
	return &Error{
		Reason:  jobs.ReasonName(e.GetReason()),
		Message: e.GetMessage(), Metadata: e.GetMetadata(),
	}
}

func (e *Error) String() string {
	if e == nil {
		return "-"
	}
	return e.Reason + ": " + e.Message
}

// Line returns the first line of String, for use in a table.
func (e *Error) Line() string {
	first, rest, more := strings.Cut(strings.TrimSpace(e.String()), "\n")
	if more && strings.TrimSpace(rest) != "" {
		first += " ..."
	}
	return first
}

// Counts counts a job's checkpoints by outcome.
type Counts struct {
	Triggered  uint64 `json:"triggered"`
	InProgress uint64 `json:"in_progress"`
	Completed  uint64 `json:"completed"`
	Aborted    uint64 `json:"aborted"`
	Restored   uint64 `json:"restored"`
}

// CountsOf converts the counts of checkpoints.
func CountsOf(c *holdfastv1.CheckpointCounts) Counts {
	return Counts{c.GetTriggered(), c.GetInProgress(), c.GetCompleted(), c.GetAborted(), c.GetRestored()}
}

// Dropped counts the records that were left out of the results.
type Dropped struct {
	Late         uint64 `json:"late"`
	Skipped      uint64 `json:"skipped"`
	DeadLettered uint64 `json:"dead_lettered"`
}

// Count returns the number of all dropped records.
func (v Dropped) Count() uint64 { return v.Late + v.Skipped + v.DeadLettered }

// Reasons says why the records were dropped, as in "3 late, 1 skipped".
func (v Dropped) Reasons() string {
	return coordinator.DropReasons(v.Late, v.Skipped, v.DeadLettered)
}

// Position is how far a split has been read.
type Position struct {
	Topic      string `json:"topic"`
	Partition  uint32 `json:"partition"`
	NextOffset int64  `json:"next_offset"`
	// HighWatermark is the end of the split when the position was taken, and Lag is the distance from the position to that end.
	// Both are absent if the reader did not know the end.
	HighWatermark *int64 `json:"high_watermark,omitempty"`
	Lag           *int64 `json:"lag,omitempty"`
}

// PositionsOf converts positions and adds their lag.
func PositionsOf(ps []*holdfastv1.Position) []Position {
	var out []Position
	for _, p := range ps {
		out = append(out, Position{p.GetTopic(), p.GetPartition(), p.GetNextOffset(), p.HighWatermark, jobview.Lag(p)})
	}
	return out
}
