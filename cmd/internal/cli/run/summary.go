package run

import (
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// summaryOf returns the closing lines for a finished job: how many records it has read and written, and what casts doubt on its
// results. The program has logged those warnings too, but among many other lines.
func summaryOf(job *holdfastv1.JobDescription) []string {
	operators := map[string]*holdfastv1.Operator{}
	for _, o := range job.GetSpec().GetOperators() {
		operators[o.GetUid()] = o
	}
	var read, written, warnings []string
	for _, t := range job.GetTotals() {
		uid := t.GetOperatorUid()
		if operators[uid].GetSource() != nil {
			read = append(read, fmt.Sprintf("%d from %s", t.GetRecordsIn(), uid))
		}
		if operators[uid].GetSink() != nil {
			written = append(written, fmt.Sprintf("%d to %s", t.GetRecordsOut(), uid))
		}
		dropped := view.Dropped{Late: t.GetLate(), Skipped: t.GetSkipped(), DeadLettered: t.GetDeadLettered()}
		if dropped.Count() > 0 {
			warnings = append(warnings, fmt.Sprintf("%s has dropped %s: %s", uid, view.Plural(dropped.Count(), "record", "records"), dropped.Reasons()))
		}
		for _, n := range t.GetNotices() {
			warnings = append(warnings, uid+": "+strings.Join(strings.Fields(n.GetText()), " "))
		}
	}
	var lines []string
	if len(read) > 0 {
		lines = append(lines, "records read since the job began: "+strings.Join(read, ", "))
	}
	if len(written) > 0 {
		lines = append(lines, "records written since the job began: "+strings.Join(written, ", "))
	}
	if spec := job.GetSpec(); spec != nil {
		warnings = append(warnings, jobspec.ShiftedResults(spec)...)
	}
	for _, w := range warnings {
		lines = append(lines, "warning: "+w)
	}
	return lines
}
