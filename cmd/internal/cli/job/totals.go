package job

import (
	"fmt"
	"io"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// totalsView holds an operator's counters since the job began.
type totalsView struct {
	OperatorUID string `json:"operator_uid"`
	RecordsIn   uint64 `json:"records_in"`
	RecordsOut  uint64 `json:"records_out"`
	view.Dropped
	// LateEmitted counts the late records that went to a side output.
	LateEmitted uint64 `json:"late_emitted"`
	Revised     uint64 `json:"revised"`
	Withdrawn   uint64 `json:"withdrawn"`
	// Unmatched counts the values that an inner table join has dropped because their keys had no row.
	Unmatched uint64       `json:"unmatched,omitempty"`
	Notices   []noticeView `json:"notices,omitempty"`
}

type noticeView struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

func viewTotals(totals []*holdfastv1.OperatorTotals) (out []totalsView) {
	for _, t := range totals {
		v := totalsView{
			OperatorUID: t.GetOperatorUid(), RecordsIn: t.GetRecordsIn(), RecordsOut: t.GetRecordsOut(),
			Dropped: view.Dropped{Late: t.GetLate(), Skipped: t.GetSkipped(), DeadLettered: t.GetDeadLettered()}, LateEmitted: t.GetLateEmitted(), Revised: t.GetRevised(),
			Withdrawn: t.GetWithdrawn(), Unmatched: t.GetUnmatched(),
		}
		for _, n := range t.GetNotices() {
			v.Notices = append(v.Notices, noticeView{n.GetKind(), n.GetText()})
		}
		out = append(out, v)
	}
	return out
}

// writeDropped prints how many records the job has dropped, at which operators and why. It also prints the operators' notices.
func (a *Commands) writeDropped(w io.Writer, v descriptionView) {
	var places []string
	for _, t := range v.Totals {
		if t.Count() > 0 {
			places = append(places, t.Reasons()+" at "+t.OperatorUID)
		}
	}
	if len(places) > 0 {
		a.WriteField(w, "dropped", "%s: %s", view.Plural(v.Count(), "record", "records"), strings.Join(places, "; "))
	}
	for _, t := range v.Totals {
		if t.Unmatched > 0 {
			a.WriteField(w, "unmatched", "%s: %s dropped, because the table had no row for the key", t.OperatorUID, view.Plural(t.Unmatched, "record", "records"))
		}
	}
	for _, t := range v.Totals {
		for _, n := range t.Notices {
			a.WriteField(w, "notice", "%s: %s", t.OperatorUID, strings.Join(strings.Fields(n.Text), " "))
		}
	}
	if len(v.Totals) > 0 {
		return
	}
	for _, f := range v.Flow { // for a program whose client library keeps no totals
		if f.LateRecords > 0 {
			a.WriteField(w, "late", "%s: %s came too late since its attempts began", f.OperatorUID, view.Plural(f.LateRecords, "record", "records"))
		}
	}
}

func totalsTable(totals []totalsView) render.Table {
	t := render.Table{Header: []string{"OPERATOR", "RECORDS IN", "RECORDS OUT", "LATE", "SKIPPED", "DEAD-LETTERED", "REVISED", "WITHDRAWN"}}
	for _, v := range totals {
		late := fmt.Sprint(v.Late)
		if v.LateEmitted > 0 {
			late += fmt.Sprintf(" (%d to a side output)", v.LateEmitted)
		}
		t.Add(v.OperatorUID, v.RecordsIn, v.RecordsOut, late, v.Skipped, v.DeadLettered, v.Revised, v.Withdrawn)
	}
	return t
}
