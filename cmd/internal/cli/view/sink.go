package view

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Sink describes an exactly-once sink or, for Kafka, one subtask of the sink. Units, Records and Bytes count the output that is not
// yet published.
type Sink struct {
	ID          string `json:"id"`
	OperatorUID string `json:"operator_uid"`
	Subtask     uint32 `json:"subtask"`
	Opened      bool   `json:"opened"`
	Published   uint64 `json:"published"`
	Units       uint32 `json:"units"`
	Records     uint64 `json:"records"`
	Bytes       uint64 `json:"bytes"`
	NodeID      string `json:"node_id,omitempty"`
	NodeName    string `json:"node_name,omitempty"`
	Problem     *Error `json:"problem,omitempty"`
	// Border is the checkpoint at which the sink's output ends. It is set only for a sink inherited from the job that this job was
	// restored from.
	Border uint64 `json:"border,omitempty"`
	// Newest is the last checkpoint among the unpublished units.
	Newest uint64 `json:"newest,omitempty"`
	// Topics and BootstrapServers are where the output goes.
	Topics           []string `json:"topics,omitempty"`
	BootstrapServers string   `json:"bootstrap_servers,omitempty"`
	Connector        string   `json:"connector,omitempty"`
	URL              string   `json:"url,omitempty"`
	// RejectedRows counts the rows that were skipped or kept as dead letters. DroppedFields counts the fields that had no column.
	RejectedRows  uint64 `json:"rejected_rows,omitempty"`
	DroppedFields uint64 `json:"dropped_fields,omitempty"`
	// Traits say which flags can redirect the sink.
	Traits *holdfastv1.SinkTraits `json:"-"`
}

// SinkList is the output of `holdfast sink list`.
type SinkList struct {
	Sinks []Sink `json:"sinks"`
}

// SinksOf converts the descriptions of sinks.
func SinksOf(list []*holdfastv1.SinkDescription) []Sink {
	out := []Sink{}
	for _, s := range list {
		out = append(out, Sink{
			ID: s.GetId(), OperatorUID: s.GetOperatorUid(), Subtask: s.GetSubtaskIndex(), Opened: s.GetOpened(), Published: s.GetPublished(),
			Units: s.GetUnits(), Records: s.GetRecords(), Bytes: s.GetBytes(), NodeID: s.GetNodeId(), NodeName: s.GetNodeName(),
			Problem: ErrorOf(s.GetProblem()), Border: s.GetBorder(),
			Newest: s.GetNewest(), Topics: s.GetTopics(), BootstrapServers: s.GetBootstrapServers(),
			Connector: s.GetConnector(), URL: s.GetUrl(), RejectedRows: s.GetRejectedRows(), DroppedFields: s.GetDroppedFields(),
			Traits: traits.OfDescribedSink(s),
		})
	}
	return out
}

// Gathered reports whether this one sink collects the output of all subtasks of its operator.
func (s *Sink) Gathered() bool { return strings.HasSuffix(s.ID, "/all") }

// Name returns "operator/subtask", or just the operator if the sink collects the output of all subtasks.
func (s *Sink) Name() string {
	if s.Gathered() {
		return s.OperatorUID
	}
	return fmt.Sprintf("%s/%d", s.OperatorUID, s.Subtask)
}

// Asks reports whether the sink is blocked until the user makes a decision.
func (s *Sink) Asks() bool { return s.Problem != nil && s.Problem.Reason == "SINK_MARKER_LOST" }

// UnpublishedUnits returns how many units of output the sinks have not published yet.
func UnpublishedUnits(list []Sink) (n int) {
	for _, s := range list {
		n += int(s.Units)
	}
	return n
}

// SinkTable returns the short table of sinks that `holdfast describe` prints.
func SinkTable(list []Sink) render.Table {
	t := render.Table{Header: []string{"SINK", "PUBLISHED", "UNITS", "RECORDS", "SIZE", "UP TO", "NODE", "PROBLEM"}}
	for _, s := range list {
		t.Add(s.Row()...)
	}
	return t
}

// Row returns the sink's cells in a SinkTable.
func (s *Sink) Row() []any {
	problem := "-"
	if s.Problem != nil {
		problem = s.Problem.Line()
	} else if s.RejectedRows+s.DroppedFields > 0 {
		problem = fmt.Sprintf("rejected rows: %d, dropped fields: %d", s.RejectedRows, s.DroppedFields)
	}
	published := "not opened"
	if s.Opened {
		published = DashZero(s.Published)
	}
	return []any{s.Name(), published, s.Units, s.Records, humanize.IBytes(s.Bytes), DashZero(s.Border), NodeText(s.NodeName, s.NodeID), problem}
}
