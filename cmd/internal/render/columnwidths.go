package render

import (
	"regexp"
	"slices"

	"github.com/mattn/go-runewidth"
)

const (
	// shortID is how many of an id's 32 digits a narrow terminal shows. Commands accept such a prefix.
	shortID = 8
	// leastCell is the minimum width to which a column is truncated.
	leastCell = 10
)

var idRE = regexp.MustCompile(`^[0-9a-f]{32}$`)

// `fit` returns the lines of the table and the widths of the table's columns. To fit a narrow terminal, it first shortens ids, then
// drops optional columns, and then truncates the widest columns.
func (t *Table) fit() (lines [][]string, widths []int) {
	lines = append([][]string{t.Header}, t.Rows...)
	widths = widthsOf(lines)
	if t.Width <= 0 || total(widths) <= t.Width {
		return lines, widths
	}
	lines = mapCells(lines, func(_ int, cell string) string {
		if idRE.MatchString(cell) {
			return cell[:shortID]
		}
		return cell
	})
	for _, name := range t.Spare {
		if widths = widthsOf(lines); total(widths) <= t.Width {
			return lines, widths
		}
		if i := slices.Index(lines[0], name); i >= 0 {
			lines = without(lines, i)
		}
	}
	widths = widthsOf(lines)
	for total(widths) > t.Width {
		widest := slices.Max(widths)
		if widest <= leastCell {
			break
		}
		widths[slices.Index(widths, widest)]--
	}
	return mapCells(lines, func(i int, cell string) string { return runewidth.Truncate(cell, widths[i], "…") }), widths
}

func widthsOf(lines [][]string) []int {
	widths := make([]int, len(lines[0]))
	for _, line := range lines {
		for i, cell := range line {
			if i < len(widths) {
				widths[i] = max(widths[i], runewidth.StringWidth(cell))
			}
		}
	}
	return widths
}

// `total` returns the width of a line, with two spaces between the columns.
func total(widths []int) int {
	sum := 2 * (len(widths) - 1)
	for _, w := range widths {
		sum += w
	}
	return sum
}

func mapCells(lines [][]string, f func(column int, cell string) string) [][]string {
	out := make([][]string, len(lines))
	for i, line := range lines {
		for j, cell := range line {
			out[i] = append(out[i], f(j, cell))
		}
	}
	return out
}

func without(lines [][]string, column int) [][]string {
	out := make([][]string, len(lines))
	for i, line := range lines {
		out[i] = line
		if column < len(line) {
			out[i] = slices.Delete(slices.Clone(line), column, column+1)
		}
	}
	return out
}
