// Package sinkwatch decides from the descriptions of a bounded job whether the program should keep waiting for the job's output,
// and whether a sink has stopped (docs/internals/simple-mode.md, S28).
package sinkwatch

import (
	"fmt"
	"slices"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

const (
	// stoppedAfter is how long a sink's problem must last before the sink counts as stopped. The delay allows for a problem that
	// was fixed just before the program started.
	stoppedAfter = 5 * time.Second
	// kafkaPatience is how long output for Kafka may make no progress before the program stops waiting for that output.
	kafkaPatience = 10 * time.Second
)

// Watch follows one job. The zero value is ready for use by one goroutine.
type Watch struct {
	// problemSince is when a sink began to need a person's intervention, or zero.
	problemSince time.Time
	// `units` is the number of output units that wait to be published to Kafka. It has not changed since unitsSince.
	units      uint32
	unitsSince time.Time
}

// WritesTopics reports whether a sink writes to Kafka. A program waits for such output only while the output makes progress.
func WritesTopics(s *holdfastv1.SinkDescription) bool {
	return s.GetConnector() == "" || traits.WritesTopics(traits.OfDescribedSink(s)) // early nodes name no connector, and have only Kafka
}

// Stopped returns a sink that has needed a person's intervention for several seconds, or nil.
func (w *Watch) Stopped(job *holdfastv1.JobDescription, now time.Time) *holdfastv1.SinkDescription {
	i := slices.IndexFunc(job.GetSinks(), func(s *holdfastv1.SinkDescription) bool {
		lacksTopic := finished(job) && s.GetUnits() > 0 && s.GetProblem().GetMetadata()["missing_topic"] != ""
		return s.GetProblem().GetOutcome() == holdfastv1.Outcome_OUTCOME_FINAL || lacksTopic
	})
	switch {
	case i < 0:
		w.problemSince = time.Time{}
	case w.problemSince.IsZero():
		w.problemSince = now
	case now.Sub(w.problemSince) >= stoppedAfter:
		return job.GetSinks()[i]
	}
	return nil
}

// WaitsForKafka reports whether an ended job has Kafka output that is worth waiting for. That is the case if the output is being
// published, or if Stopped is about to return the output's sink.
func (w *Watch) WaitsForKafka(job *holdfastv1.JobDescription, now time.Time) bool {
	var units uint32
	for _, s := range job.GetSinks() {
		if WritesTopics(s) {
			units += s.GetUnits()
		}
	}
	if units != w.units || w.unitsSince.IsZero() {
		w.units, w.unitsSince = units, now
	}
	return (units > 0 || !finished(job)) && (now.Sub(w.unitsSince) < kafkaPatience || !w.problemSince.IsZero())
}

func finished(job *holdfastv1.JobDescription) bool {
	return job.GetSummary().GetStatus() == holdfastv1.JobStatus_JOB_STATUS_FINISHED
}

// Reason returns the message that explains why the program exits because of a stopped sink.
func Reason(s *holdfastv1.SinkDescription) string {
	return fmt.Sprintf("the sink %q cannot write its output, which the job keeps: %s", s.GetOperatorUid(), s.GetProblem().GetMessage())
}

// Warnings returns a line for each operator whose target has rejected rows, or whose output is left to the nodes.
func Warnings(job *holdfastv1.JobDescription) (lines []string) {
	rejected, waits := map[string]uint64{}, map[string]bool{}
	var operators []string
	for _, s := range job.GetSinks() {
		uid := s.GetOperatorUid()
		if !slices.Contains(operators, uid) {
			operators = append(operators, uid)
		}
		rejected[uid] += s.GetRejectedRows()
		waits[uid] = waits[uid] || s.GetUnits() > 0
	}
	for _, uid := range operators {
		if rejected[uid] > 0 {
			lines = append(lines, fmt.Sprintf("the target of the sink %q has rejected %d rows", uid, rejected[uid]))
		}
		if waits[uid] {
			lines = append(lines, fmt.Sprintf("the sink %q has not written all of its output yet; the nodes continue (see `holdfast sink list`)", uid))
		}
	}
	return lines
}
