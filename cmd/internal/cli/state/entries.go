package state

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// entryPage is a response that contains state entries.
type entryPage interface {
	GetEntries() []*holdfastv1.StateEntry
	GetStateDescriptor() *holdfastv1.StateDescriptor
	GetType() string
}

// decodePage decodes entries using the descriptor that was sent with the page. A node of an older version sends only the type.
func decodePage(d *values.Decoder, p entryPage, keysOnly bool) []values.Entry {
	d.Value = cmp.Or(p.GetStateDescriptor(), &holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: p.GetType()})
	out := []values.Entry{}
	for _, e := range p.GetEntries() {
		out = append(out, d.Entry(e, keysOnly))
	}
	return out
}

func keyText(e values.Entry) string {
	text := ""
	switch {
	case e.Place != nil:
		text = strconv.FormatUint(*e.Place, 10)
	case e.Key == nil:
		text = "hex:" + string(e.KeyHex)
	default:
		text = values.Text(e.Key)
	}
	if e.Subtask != nil {
		text = fmt.Sprintf("%d/%s", *e.Subtask, text)
	}
	return text
}

func valueText(e values.Entry) string {
	if !*e.Found {
		return "(absent)"
	}
	return values.Text(e.Value)
}

// `problems` collects the reasons why keys and values are shown as bytes. It keeps the first reason for keys and the first for
// values.
type problems struct{ key, value string }

func (p *problems) add(e values.Entry) {
	if p.key == "" && e.KeyProblem != "" {
		p.key = fmt.Sprintf("the key %s is shown as bytes: %s; see --key-type", keyText(e), e.KeyProblem)
	}
	if p.value == "" && e.ValueProblem != "" {
		p.value = fmt.Sprintf("the value of %s is shown as bytes: %s", keyText(e), e.ValueProblem)
	}
}

func (a *Commands) noteProblems(p problems) {
	for _, text := range []string{p.key, p.value} {
		if text != "" {
			a.Note("%s", text)
		}
	}
}

// writeEntries prints a line for each key, timer, window or value of a join.
func (a *Commands) writeEntries(w io.Writer, entries []values.Entry, keysOnly bool) error {
	t := render.Table{Header: []string{"KEY", "VALUE"}}
	if keysOnly {
		t.Header = t.Header[:1]
	}
	var undecoded problems
	for _, e := range entries {
		undecoded.add(e)
		switch rows, _ := e.Value.(values.Rows); {
		case e.Timer != nil:
			t.Header = []string{"TIME", "KEY", "NAME", "WAITS FOR"}
			t.Add(e.At(), keyText(e), values.Text(e.Name), e.WaitsFor)
		case keysOnly:
			t.Add(keyText(e))
		case len(rows) > 0:
			addRows(&t, keyText(e), rows)
		default:
			t.Add(keyText(e), valueText(e))
		}
	}
	defer a.noteProblems(undecoded)
	return a.Table(w, t)
}

// addRows adds rows to a table and names the table's columns, which are the same for all rows of a state.
func addRows(t *render.Table, key string, rows values.Rows) {
	for _, row := range rows {
		header, cells := []string{"KEY"}, []string{key}
		for _, field := range values.Columns(row) {
			header, cells = append(header, strings.ToUpper(values.Text(field.Key))), append(cells, values.Text(field.Value))
		}
		t.Header, t.Rows = header, append(t.Rows, cells)
	}
}
