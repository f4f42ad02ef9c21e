package view

import (
	"fmt"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Checkpoint is a checkpoint or savepoint in a list.
type Checkpoint struct {
	ID           uint64 `json:"id"`
	Status       string `json:"status"`
	Trigger      string `json:"trigger"`
	TriggeredMs  int64  `json:"triggered_ms"`
	EndedMs      int64  `json:"ended_ms,omitempty"`
	DurationMs   int64  `json:"duration_ms,omitempty"`
	Subtasks     int    `json:"subtasks"`
	Acks         int    `json:"acks"`
	StateBytes   uint64 `json:"state_bytes"`
	FlushedBytes uint64 `json:"flushed_bytes"`
	Retained     bool   `json:"retained"`
	Reason       *Error `json:"reason,omitempty"`
	Kind         string `json:"kind"`
	// UploadedBytes counts the bytes that were written for this checkpoint alone.
	UploadedBytes uint64 `json:"uploaded_bytes"`
	// Path is the directory of the checkpoint's files. It can be passed to `holdfast run --from-savepoint`.
	Path string `json:"path,omitempty"`
	// Savepoint is the location of the checkpoint's savepoint. SavepointError says why there is no savepoint.
	Savepoint      string `json:"savepoint,omitempty"`
	SavepointError *Error `json:"savepoint_error,omitempty"`
}

// TriggerText returns what triggered the checkpoint, and says whether the checkpoint is a savepoint.
func (v Checkpoint) TriggerText() string {
	if v.Kind == "SAVEPOINT" {
		return "SAVEPOINT"
	}
	return v.Trigger
}

// Directory returns the directory from which a job can start: the savepoint's, or else the checkpoint's.
func (v Checkpoint) Directory() string {
	if v.Savepoint != "" {
		return v.Savepoint
	}
	return v.Path
}

// CheckpointOf converts a checkpoint.
func CheckpointOf(c *holdfastv1.Checkpoint) Checkpoint {
	v := Checkpoint{
		ID:          c.GetId(),
		Status:      strings.TrimPrefix(c.GetStatus().String(), "CHECKPOINT_STATUS_"),
		Trigger:     strings.TrimPrefix(c.GetTrigger().String(), "CHECKPOINT_TRIGGER_"),
		TriggeredMs: c.GetTriggeredMs(), EndedMs: c.GetEndedMs(),
		Acks: len(c.GetAcks()), Subtasks: max(int(c.GetSubtasks()), len(c.GetAcks())),
		Retained: c.GetRetained(), Reason: ErrorOf(c.GetReason()), Kind: "CHECKPOINT",
		Path: c.GetExternalPath(), Savepoint: c.GetSavepointPath(), SavepointError: ErrorOf(c.GetExportError()),
	}
	if c.GetKind() == holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT {
		v.Kind = "SAVEPOINT"
	}
	if v.EndedMs > 0 {
		v.DurationMs = max(v.EndedMs-v.TriggeredMs, 0)
	}
	for _, ack := range c.GetAcks() {
		v.StateBytes += ack.GetStateBytes()
		v.FlushedBytes += ack.GetFlushedBytes()
		v.UploadedBytes += ack.GetUploadedBytes()
	}
	return v
}

// Stats summarizes a series of numbers.
type Stats struct {
	Count uint64 `json:"count"`
	Min   uint64 `json:"min"`
	Avg   uint64 `json:"avg"`
	Max   uint64 `json:"max"`
}

// StatsOf converts the statistics of one figure.
func StatsOf(s *holdfastv1.StatsSummary) Stats {
	return Stats{Count: s.GetCount(), Min: s.GetMin(), Avg: s.GetSum() / max(s.GetCount(), 1), Max: s.GetMax()}
}

// Summary holds statistics over the completed checkpoints of a job.
type Summary struct {
	EndToEndMs   Stats `json:"end_to_end_ms"`
	StateBytes   Stats `json:"state_bytes"`
	FlushedBytes Stats `json:"flushed_bytes"`
}

// CheckpointList is the output of `holdfast checkpoints JOB`.
type CheckpointList struct {
	Checkpoints []Checkpoint `json:"checkpoints"`
	Counts      Counts       `json:"counts"`
	Summary     *Summary     `json:"summary,omitempty"`

	// Disabled lets the table output explain why there are no checkpoints.
	Disabled bool `json:"-"`
}

// CheckpointListOf converts the list of checkpoints of a job.
func CheckpointListOf(answer *holdfastv1.ListCheckpointsResponse) CheckpointList {
	v := CheckpointList{Checkpoints: []Checkpoint{}, Counts: CountsOf(answer.GetCounts())}
	for _, c := range answer.GetCheckpoints() {
		v.Checkpoints = append(v.Checkpoints, CheckpointOf(c))
	}
	if s := answer.GetSummary(); s.GetEndToEndMs().GetCount() > 0 {
		v.Summary = &Summary{StatsOf(s.GetEndToEndMs()), StatsOf(s.GetStateBytes()), StatsOf(s.GetFlushedBytes())}
	}
	return v
}

type subtaskName struct {
	OperatorUID string `json:"operator_uid"`
	Index       uint32 `json:"index"`
}

func (s subtaskName) Name() string { return fmt.Sprintf("%s/%d", s.OperatorUID, s.Index) }

// SubtaskAck describes a subtask's part in a checkpoint. Times that the subtask's state host could not measure are absent.
type SubtaskAck struct {
	subtaskName
	AckedMs      int64      `json:"acked_ms"`
	EndToEndMs   int64      `json:"end_to_end_ms"`
	StartDelayMs *float64   `json:"start_delay_ms,omitempty"`
	AlignmentMs  *float64   `json:"alignment_ms,omitempty"`
	SyncMs       *float64   `json:"sync_ms,omitempty"`
	AsyncMs      *float64   `json:"async_ms,omitempty"`
	StateBytes   uint64     `json:"state_bytes"`
	FlushedBytes uint64     `json:"flushed_bytes"`
	Uploaded     uint64     `json:"uploaded_bytes"`
	InFlight     uint64     `json:"in_flight_bytes"`
	Positions    []Position `json:"positions,omitempty"`
}

// CheckpointDetail is a checkpoint with the figures of each subtask.
type CheckpointDetail struct {
	Checkpoint
	SubtaskList []SubtaskAck `json:"subtask_list"`
	Slowest
	// Missing lists the subtasks that have not acked.
	Missing []subtaskName `json:"missing,omitempty"`
}

// CheckpointDetailOf converts the description of a checkpoint.
func CheckpointDetailOf(d *holdfastv1.DescribeCheckpointResponse) CheckpointDetail {
	c := d.GetCheckpoint()
	v := CheckpointDetail{Checkpoint: CheckpointOf(c), SubtaskList: []SubtaskAck{}}
	for _, ack := range c.GetAcks() {
		s := SubtaskAck{
			subtaskName: subtaskName{ack.GetOperatorUid(), ack.GetSubtaskIndex()}, AckedMs: ack.GetAckedMs(),
			EndToEndMs: max(ack.GetAckedMs()-c.GetTriggeredMs(), 0), StateBytes: ack.GetStateBytes(), FlushedBytes: ack.GetFlushedBytes(),
			Uploaded: ack.GetUploadedBytes(), InFlight: ack.GetInFlightBytes(), Positions: PositionsOf(ack.GetPositions()),
		}
		if t := ack.GetTimes(); t != nil {
			s.StartDelayMs, s.AlignmentMs, s.SyncMs, s.AsyncMs = fromMicros(&t.StartDelayUs), fromMicros(t.AlignmentUs), fromMicros(t.SyncUs), fromMicros(t.AsyncUs)
		}
		v.add(s)
		v.SubtaskList = append(v.SubtaskList, s)
	}
	for _, m := range d.GetMissing() {
		v.Missing = append(v.Missing, subtaskName{m.GetOperatorUid(), m.GetSubtaskIndex()})
	}
	return v
}

// Slowest holds the longest times among a checkpoint's subtasks, and the total of the subtasks' in-flight data.
type Slowest struct {
	MaxStartDelayMs *float64 `json:"max_start_delay_ms,omitempty"`
	MaxAlignmentMs  *float64 `json:"max_alignment_ms,omitempty"`
	InFlightBytes   uint64   `json:"in_flight_bytes"`
}

func (v *Slowest) add(s SubtaskAck) {
	for _, x := range []struct {
		most **float64
		of   *float64
	}{{&v.MaxStartDelayMs, s.StartDelayMs}, {&v.MaxAlignmentMs, s.AlignmentMs}} {
		if x.of != nil && (*x.most == nil || *x.of > **x.most) {
			*x.most = x.of
		}
	}
	v.InFlightBytes += s.InFlight
}

func fromMicros(us *uint64) *float64 {
	if us == nil {
		return nil
	}
	ms := float64(*us) / 1000
	return &ms
}
