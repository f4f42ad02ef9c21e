package console

import (
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// holdNotices says why the results of a SQL job are not current.
func (j *job) holdNotices() (out []notice) {
	for _, part := range jobview.Query(j.JobDescription) {
		tone := warn
		if part.Failing {
			tone = bad
		}
		if part.Held != "" {
			out = append(out, notice{Tone: tone, Text: fmt.Sprintf("The output of %s is held: %s.", part.OperatorUID, lines(part.Held))})
		}
	}
	return out
}

// queryTable has no rows unless the job is a SQL job.
func (j *job) queryTable() *table {
	t := newTable("Query", "", "Operator", "*Part of the query", "#Rows in", "#Rows out", "#State")
	for _, part := range jobview.Query(j.JobDescription) {
		// The figures of a sink are those of all its views.
		if j.focus != "" && (!j.outline.Computes(part.OperatorUID, j.focus) || j.chains.Operator(part.OperatorUID).GetSink() != nil) {
			continue
		}
		name := code(part.OperatorUID)
		if shown := j.operatorName(part.OperatorUID); shown != name.Text {
			name = text(shown).noted(name.Text)
		}
		t.add(name, text(lines(part.Description)), number(part.RowsIn), number(part.RowsOut), text(humanize.IBytes(part.StateBytes)))
	}
	return t
}
