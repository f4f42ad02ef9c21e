package console

import "slices"

// A page is data, and templates/ renders all pages alike. Every field is a plain string or number, so html/template escapes all of
// the data.

// maxRows is the maximum number of rows in a table.
const maxRows = 500

// `tone` is a CSS class that signals a status.
type tone string

const (
	good    tone = "good"
	warn    tone = "warn"
	bad     tone = "bad"
	quiet   tone = "quiet"
	primary tone = "primary"
)

type page struct {
	Title string
	// Section is the entry of the navigation that the page belongs to.
	Section string
	// Job is set on the pages of a job.
	Job           *jobHeader
	Notices       []notice
	Tabs, SubTabs []link
	Blocks        []block
	// Live is set if the page is kept up to date. Narrow is set if the page is a single form.
	Live, Narrow bool

	status int // of HTTP; 0 is 200
}

func (p *page) add(blocks ...block) { p.Blocks = append(p.Blocks, blocks...) }

func (p *page) say(t tone, text string) { p.Notices = append(p.Notices, notice{Tone: t, Text: text}) }

type jobHeader struct {
	Status  cell
	Facts   []fact
	Actions []link
}

type notice struct {
	Tone tone
	Text string
	Link link
}

type link struct {
	Text, Path string
	Tone       tone
	Current    bool
	// Count is shown beside the text, unless it is 0.
	Count int
}

// `block` is a card on a page. Its content is shown in the order of the fields.
type block struct {
	Title string
	// Anchor is the URL fragment with which links point to the card.
	Anchor string
	Badge  cell
	Text   string
	// Tiles and Notices each stand alone, in place of a card.
	Tiles   []fact
	Notices []notice
	Graph   *graph
	// Charts are displayed side by side.
	Charts []*chart
	Code   string
	Facts  []fact
	Form   *form
	Table  *table
	Stack  string
	Links  []link
	Note   string
}

type fact struct {
	Name  string
	Value cell
}

type cell struct {
	Text string
	// Path turns the cell into a link, and Tone turns the cell into a badge.
	Path string
	Tone tone
	// Code is set if the text comes from a user, or is an id.
	Code bool
	// Note is displayed below the text.
	Note string
	Load *load
}

// `load` holds the percentages of its time that a subtask spends busy, back-pressured and idle.
type load struct{ Busy, Backpressured, Idle int }

type table struct {
	Name    string
	Columns []column
	Rows    [][]placed
	// Empty is the text that is shown instead of a table without rows.
	Empty string
	// Omitted counts the rows beyond maxRows.
	Omitted int
}

type column struct {
	Name string
	// Class is "number", "wide" or empty.
	Class string
}

// The type `placed` is a cell together with its column.
type placed struct {
	Column column
	Cell   cell
	// Absent marks a cell that takes no room on a narrow screen.
	Absent bool
}

// newTable returns a table with the named columns. Prefix a name with # for a numeric column, or with * for a wide column.
func newTable(name, empty string, columns ...string) *table {
	t := &table{Name: name, Empty: empty}
	for _, c := range columns {
		switch c[0] {
		case '#':
			t.Columns = append(t.Columns, column{c[1:], "number"})
		case '*':
			t.Columns = append(t.Columns, column{c[1:], "wide"})
		default:
			t.Columns = append(t.Columns, column{Name: c})
		}
	}
	return t
}

func (t *table) add(cells ...cell) {
	if len(t.Rows) == maxRows {
		t.Omitted++
		return
	}
	row := make([]placed, len(cells))
	for i, c := range cells {
		row[i] = placed{t.Columns[i], c, c == text(absent)}
	}
	t.Rows = append(t.Rows, row)
}

// `compact` removes the columns that are empty in every row.
func (t *table) compact() *table {
	for i := len(t.Columns) - 1; i > 0 && len(t.Rows) > 0; i-- {
		if slices.ContainsFunc(t.Rows, func(row []placed) bool { return !row[i].Absent }) {
			continue
		}
		t.Columns = slices.Delete(t.Columns, i, i+1)
		for r, row := range t.Rows {
			t.Rows[r] = slices.Delete(row, i, i+1)
		}
	}
	return t
}

// `card` returns a block that contains only the table.
func (t *table) card() block { return block{Title: t.Name, Table: t} }

type form struct {
	Post   bool
	Path   string
	Hidden map[string]string
	Fields []field
	Submit string
	Tone   tone
	// Back is the page to return to if the user cancels.
	Back string
}

type field struct {
	// Kind is text, password, number, checkbox, select or radio.
	Kind              string
	Name, Label, Help string
	Value             string
	Required          bool
	Options           []option
}

type option struct{ Value, Text, Help string }
