package render

import (
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

// Size returns the size of a terminal in characters, or 0, 0 if w is not a terminal or its size is unknown.
func Size(w io.Writer) (columns, rows int) {
	f, ok := underlying(w).(*os.File)
	if !ok {
		return 0, 0
	}
	columns, rows, err := term.GetSize(int(f.Fd()))
	if err != nil {
		return 0, 0
	}
	return columns, rows
}

// Wrap breaks a text between words so that no line is longer than `width`. Lines after the first are indented by `indent`, which
// counts towards the width. A command in backquotes counts as one word. A width of 0 leaves the text unchanged.
func Wrap(text string, width, indent int) string {
	if width <= indent+10 {
		return text
	}
	var b strings.Builder
	column := indent
	for i, word := range unbroken(text) {
		n := runewidth.StringWidth(word)
		switch {
		case i == 0:
		case column+1+n > width:
			b.WriteString("\n" + strings.Repeat(" ", indent))
			column = indent
		default:
			b.WriteString(" ")
			column++
		}
		b.WriteString(word)
		column += n
	}
	return b.String()
}

// `unbroken` splits a text at the positions where a line break is allowed.
func unbroken(text string) (out []string) {
	quoted := false
	for _, w := range strings.Split(text, " ") {
		if quoted {
			out[len(out)-1] += " " + w
		} else {
			out = append(out, w)
		}
		quoted = quoted != (strings.Count(w, "`")%2 == 1)
	}
	return out
}

// Head returns the first lines of a text that fit on a terminal, and the number of rows left out. A line that is wider than
// the terminal takes several rows.
func Head(text string, columns, rows int) (head string, left int) {
	if columns <= 0 || rows <= 0 {
		return text, 0
	}
	used := 0
	var b strings.Builder
	for line := range strings.Lines(text) {
		takes := max(1, (visible(line)+columns-1)/columns)
		used += takes
		if used <= rows {
			b.WriteString(line)
		} else {
			left += takes
		}
	}
	return b.String(), left
}

// `colour` matches the control sequences of a Style.
var colour = regexp.MustCompile(regexp.QuoteMeta(Control("")) + `\d+m`)

// `visible` returns the width of a line on a terminal.
func visible(line string) int { return runewidth.StringWidth(colour.ReplaceAllString(line, "")) }
