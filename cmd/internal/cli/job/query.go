package job

import (
	"cmp"
	"io"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// writeHolds says why the results of a SQL job are not current.
func (a *Commands) writeHolds(w io.Writer, query []jobview.QueryPart) {
	for _, part := range query {
		if part.Held != "" {
			a.WriteField(w, "held", "%s: %s", part.OperatorUID, render.Printable(part.Held))
		}
	}
}

func queryTable(query []jobview.QueryPart) render.Table {
	t := render.Table{Header: []string{"OPERATOR", "SUBTASKS", "ROWS IN", "ROWS OUT", "STATE", "PART OF THE QUERY"}}
	for _, part := range query {
		t.Add(part.OperatorUID, part.Subtasks, part.RowsIn, part.RowsOut, humanize.IBytes(part.StateBytes), render.Printable(part.Description))
	}
	return t
}

// writeViewCauses says why views are not current, unless the cause of the whole job already does.
func (a *Commands) writeViewCauses(w io.Writer, results *jobview.Results) {
	for _, v := range results.ByUrgency() {
		if v.Cause != "" && v.Cause != results.Cause && !strings.Contains(results.Cause, v.Name+": "+v.Cause) {
			a.WriteField(w, v.State, "%s: %s", render.Printable(v.Name), render.Printable(v.Cause))
		}
	}
}

func viewTable(results *jobview.Results) render.Table {
	t := render.Table{Header: []string{"VIEW", "MODE", "STATE", "LAG", "TABLE SIZE", "STATE SIZE"}}
	for _, v := range results.ByUrgency() {
		if !v.IsMeasured() {
			t.Add(render.Printable(v.Name), cmp.Or(v.Mode, "-"), v.State, "-", "-", "-")
			continue
		}
		t.Add(render.Printable(v.Name), cmp.Or(v.Mode, "-"), v.State, view.DurationText(v.LagMs), humanize.IBytes(v.TableBytes), humanize.IBytes(v.StateBytes))
	}
	return t
}
