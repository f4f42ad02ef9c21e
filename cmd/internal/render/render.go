// Package render prints results as tables for people or JSON for programs, and shows progress during long waits.
package render

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

// Format says how results are printed.
type Format string

// The formats of -o.
const (
	FormatTable Format = "table"
	FormatJSON  Format = "json"
)

// ParseFormat reads a value of -o.
func ParseFormat(s string) (Format, error) {
	switch f := Format(s); f {
	case FormatTable, FormatJSON:
		return f, nil
	}
	return "", fmt.Errorf("--output must be table or json, got %q", s)
}

// Table holds a header and rows. A row may have fewer cells than the header.
type Table struct {
	Header []string
	Rows   [][]string
	// Style colours the header and the status words.
	Style Style
	// Width is the width of the terminal, or 0 if the output is not a terminal. Spare lists the headers of the columns that are
	// dropped first if the table is too wide.
	Width int
	Spare []string
}

// Add appends a row of cells, each printed with %v on one line.
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = Printable(fmt.Sprint(c))
	}
	t.Rows = append(t.Rows, row)
}

// Write prints the columns two spaces apart, without trailing spaces. A table
// without rows prints its header, so that "nothing" looks different from a
// failure.
func (t *Table) Write(w io.Writer) error {
	lines, widths := t.fit()
	for i, line := range lines {
		paint := t.Style.Word
		if i == 0 {
			paint = t.Style.Bold
		}
		if _, err := fmt.Fprintln(w, joinCells(line, widths, paint)); err != nil {
			return err
		}
	}
	return nil
}

func joinCells(line []string, widths []int, paint func(string) string) string {
	var b strings.Builder
	for i, cell := range line {
		b.WriteString(paint(cell))
		if i < len(line)-1 && i < len(widths) {
			b.WriteString(strings.Repeat(" ", widths[i]-runewidth.StringWidth(cell)+2))
		}
	}
	return strings.TrimRight(b.String(), " ")
}

// JSON prints v indented, with a newline at the end.
func JSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// JSONLine prints v on one line.
func JSONLine(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// Time formats a Unix time in milliseconds as local time. It returns "-" for 0.
func Time(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return time.UnixMilli(ms).Format("2006-01-02 15:04:05.000")
}

// Minute is like Time, but omits the seconds.
func Minute(ms int64) string {
	if ms == 0 {
		return "-"
	}
	return time.UnixMilli(ms).Format("2006-01-02 15:04")
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := underlying(w).(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
