package sql

import (
	"bufio"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// pageRows is how many rows are aligned with each other. The columns of later rows are at least as wide.
const pageRows = 10_000

// printer writes the rows of a SELECT as a table, or as lines of JSON.
type printer struct {
	out     *bufio.Writer
	columns []*holdfastv1.SqlColumn
	json    bool
	// `changes` is set if rows may be removed again, so that each has a sign.
	changes bool
	page    []line
	// `widths` is nil until the header is printed.
	widths []int
	count  int
}

// line is a row whose values are ready to be printed.
type line struct {
	removed bool
	cells   []string
}

func newPrinter(app *core.App, answer *holdfastv1.SubmitSqlResponse) *printer {
	return &printer{out: bufio.NewWriter(app.Stdout), columns: answer.GetColumns(), json: app.Format == render.FormatJSON, changes: !answer.GetBounded()}
}

// take takes a batch of records.
func (p *printer) take(records *simplev1.Column) error {
	var r tuple.Record
	data := records.GetData()
	for _, length := range records.GetLengths() {
		if err := r.Decode(data[:length]); err != nil {
			return err
		}
		data = data[length:]
		if r.Op == tuple.Open {
			p.writePage()
			continue
		}
		l := line{removed: r.Op == tuple.Delete}
		for i, f := range slices.Concat(r.Old, r.New) {
			l.cells = append(l.cells, p.cell(p.columns[i], f))
		}
		p.page = append(p.page, l)
	}
	if p.changes || len(p.page) >= pageRows {
		p.writePage()
	}
	return p.out.Flush()
}

var numberType = regexp.MustCompile(`^(smallint|integer|bigint|real|double precision|numeric(\(.*\))?)$`)

func (p *printer) cell(column *holdfastv1.SqlColumn, f tuple.Field) string {
	switch text := string(f.Text); {
	case !p.json:
		return render.Printable(text)
	case f.Presence == tuple.Null:
		return "null"
	case column.GetType() == "boolean":
		return strconv.FormatBool(text == "t")
	case column.GetType() == "jsonb", numberType.MatchString(column.GetType()) && json.Valid(f.Text):
		return text
	default:
		return string(rows.Quote(text))
	}
}

// writePage prints the collected rows, the removed ones first.
func (p *printer) writePage() {
	write := p.writeJSON
	if !p.json {
		write = p.writeAligned
		p.layOut()
	}
	for _, removed := range []bool{true, false} {
		for _, l := range p.page {
			if l.removed == removed {
				write(l)
			}
		}
	}
	p.count += len(p.page)
	p.page = nil
}

// layOut widens the columns for the collected rows, and prints the header before the first of them.
func (p *printer) layOut() {
	first := p.widths == nil
	if first {
		p.widths = make([]int, len(p.columns))
	}
	var names, rules []string
	for i, column := range p.columns {
		names = append(names, render.Printable(column.GetName()))
		p.widths[i] = max(p.widths[i], utf8.RuneCountInString(names[i]))
		for _, l := range p.page {
			p.widths[i] = max(p.widths[i], utf8.RuneCountInString(l.cells[i]))
		}
		rules = append(rules, strings.Repeat("-", p.widths[i]+2))
	}
	if first {
		p.writeCells(" ", names)
		fmt.Fprintln(p.out, p.margin(" ")+strings.Join(rules, "+"))
	}
}

func (p *printer) margin(sign string) string {
	if p.changes {
		return sign
	}
	return ""
}

func (p *printer) writeAligned(l line) {
	if l.removed {
		p.writeCells("-", l.cells)
	} else {
		p.writeCells("+", l.cells)
	}
}

func (p *printer) writeCells(sign string, cells []string) {
	for i, text := range cells {
		padding := strings.Repeat(" ", p.widths[i]-utf8.RuneCountInString(text))
		switch {
		case numberType.MatchString(p.columns[i].GetType()):
			cells[i] = padding + text
		case i < len(cells)-1:
			cells[i] = text + padding
		}
	}
	fmt.Fprintln(p.out, p.margin(sign), strings.Join(cells, " | "))
}

func (p *printer) writeJSON(l line) {
	for i, column := range p.columns {
		l.cells[i] = string(rows.Label(column.GetName())) + l.cells[i]
	}
	switch {
	case l.removed:
		l.cells = append(l.cells, `"`+tuple.WeightField+`":-1`)
	case p.changes:
		l.cells = append(l.cells, `"`+tuple.WeightField+`":1`)
	}
	fmt.Fprintf(p.out, "{%s}\n", strings.Join(l.cells, ","))
}

// end prints the rest of a result.
func (p *printer) end() error {
	p.writePage()
	if !p.json {
		fmt.Fprintf(p.out, "(%s)\n", view.Plural(p.count, "row", "rows"))
	}
	return p.out.Flush()
}
