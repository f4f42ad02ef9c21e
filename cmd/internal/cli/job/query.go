package job

import (
	"io"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/bytesize"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// writeHolds says why the results of a SQL job are not current.
func (a *Commands) writeHolds(w io.Writer, query []jobview.QueryPart) {
	for _, part := range query {
		if part.Held != "" {
			a.WriteField(w, "held", "%s: %s", part.OperatorUID, view.Printable(part.Held))
		}
	}
}

func queryTable(query []jobview.QueryPart) render.Table {
	t := render.Table{Header: []string{"OPERATOR", "SUBTASKS", "ROWS IN", "ROWS OUT", "STATE", "PART OF THE QUERY"}}
	for _, part := range query {
		t.Add(part.OperatorUID, part.Subtasks, part.RowsIn, part.RowsOut, bytesize.Format(part.StateBytes), view.Printable(part.Description))
	}
	return t
}
