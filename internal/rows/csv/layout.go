package csv

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
)

// `searched` is the number of records that are examined to find the header and the delimiter.
const searched = 100

// record is a record at the start of a file.
type record struct {
	cells      []string // without the empty ones at the end
	width      int      // with them
	start, end int
	afterBlank bool
}

func (r record) hasNumber() bool { return slices.ContainsFunc(r.cells, textfile.LooksNumeric) }

// `filled` returns the number of cells that have a value.
func (r record) filled() (n int) {
	for _, cell := range r.cells {
		if cell != "" {
			n++
		}
	}
	return n
}

// `sample` returns the first records that contain a value. A record that does not parse has no cells.
func (s *splitter) sample(head []byte, eof bool, limit int) (records []record) {
	for start, afterBlank := 0, false; start < len(head) && len(records) < limit; {
		n, err := s.split(head[start:], eof)
		if errors.Is(err, errMore) {
			break
		}
		if err != nil {
			if _, n = textfile.FirstLine(head[start:], eof); n < 0 {
				break
			}
			s.fields = nil
		}
		r, used := record{width: len(s.fields), start: start, end: start + n, afterBlank: afterBlank}, 0
		for i, f := range s.fields {
			r.cells = append(r.cells, strings.TrimSpace(string(f.text)))
			if r.cells[i] != "" {
				used = i + 1
			}
		}
		r.cells, start, afterBlank = r.cells[:used], r.end, used == 0 && err == nil
		if !afterBlank {
			records = append(records, r)
		}
	}
	return records
}

// layout is one way to read the start of a file.
type layout struct {
	*splitter
	records []record
	header  int // index in records
	score   int
}

// rowsEndInDelimiter reports whether all rows have one more field than the header, and that field is empty.
func (l layout) rowsEndInDelimiter() bool {
	width, below := l.records[l.header].width, l.records[l.header+1:]
	return width > 1 && len(below) > 0 && !slices.ContainsFunc(below, func(r record) bool { return r.width != width+1 || len(r.cells) > width })
}

// findLayout returns the layout with the delimiter that fits best. The layout has no records if the file has no values.
func (f *Format) findLayout(head []byte, eof bool, delimiters []byte) (best layout, err error) {
	var rival byte
	for i, delimiter := range delimiters {
		l := layout{splitter: f.newSplitter(delimiter)}
		l.records = l.sample(head, eof, searched)
		if len(l.records) == 0 && (eof || !f.Header) {
			return l, nil
		}
		f.rate(&l)
		if i == 0 || l.score > best.score {
			best, rival = l, 0
		} else if l.score == best.score && l.score > 0 {
			rival = delimiter
		}
	}
	switch {
	case len(best.records) == 0:
		err = rows.Mismatched("no header ends within the first %d KiB", textfile.HeadSize>>10)
	case f.Header && f.Columns != nil && best.score == 0:
		err = rows.Mismatched("found no header with any of the columns %s; check their names, set csv.field-delimiter or encoding, "+
			"or set csv.header to false if the file has no header", strings.Join(f.Columns.Names(), ", "))
	case rival != 0 && best.records[best.header].width > 1:
		err = rows.Mismatched("both %q and %q could separate the fields; set csv.field-delimiter", best.delimiter, rival)
	case f.Columns == nil && best.records[0].cells == nil:
		err = rows.Mismatched("in the first line, %v; otherwise correct it, or set csv.skip-lines", errAfterQuote)
	case f.Columns == nil && f.Read.SkipLines < 0:
		best.header, err = headerByShape(best.records)
		if best.header > 0 && !best.records[best.header].afterBlank && len(delimiters) > 1 && f.hasOneColumn(head, eof) {
			err = rows.Mismatched("the first line could be a title above columns with %q between them, or the header of the only column; "+
				"set csv.field-delimiter to that character, or to a comma for one column", best.delimiter)
		}
	}
	return best, err
}

// hasOneColumn reports whether the text is valid CSV with commas as delimiters, and has no comma.
func (f *Format) hasOneColumn(head []byte, eof bool) bool {
	return !slices.ContainsFunc(f.newSplitter(',').sample(head, eof, searched), func(r record) bool { return r.width != 1 })
}

// `rate` scores a layout by how well the layout's best header matches the declared names, or else by how many records have the
// usual width.
func (f *Format) rate(l *layout) {
	if !f.Header || f.Columns == nil {
		width, count := mostCommon(l.records, func(r record) int { return r.width })
		if width > 1 && (f.Columns == nil || width == len(f.Columns)) {
			l.score = count
		}
		return
	}
	declared := map[string]bool{}
	for _, c := range f.Columns {
		declared[rows.Fold(norm.NFC.String(c.Name))] = true
	}
	for i, r := range l.records {
		found := map[string]bool{}
		for _, cell := range r.cells {
			name := rows.Fold(norm.NFC.String(cell))
			if !declared[name] {
				name = rows.Fold(rows.AsField(name))
			}
			if declared[name] {
				found[name] = true
			}
		}
		if len(found) > l.score {
			l.score, l.header = len(found), i
		}
		if f.Read.SkipLines >= 0 || l.score == len(declared) {
			return
		}
	}
}

// mostCommon returns the most frequent result of `measure`, and the number of records with that result. In a tie, the first result
// wins.
func mostCommon(records []record, measure func(record) int) (common, count int) {
	counts := map[int]int{}
	for _, r := range records {
		counts[measure(r)]++
	}
	for _, r := range records {
		if counts[measure(r)] > count {
			common, count = measure(r), counts[measure(r)]
		}
	}
	return common, count
}

// headerByShape finds the header when no names are declared. It skips narrower lines above the table only if those lines are
// clearly a title. That is the case if an empty row follows the lines, or if the header is the last line without numbers.
func headerByShape(records []record) (int, error) {
	usual, _ := mostCommon(records, func(r record) int { return len(r.cells) })
	i := slices.IndexFunc(records, func(r record) bool { return len(r.cells) >= max(usual, 1) })
	header, next := records[i], records[min(i+1, len(records)-1)]
	certain := i == 0 || !header.hasNumber() && (header.afterBlank || len(records[i-1].cells) == 1 && next.hasNumber())
	groupNames := slices.Contains(header.cells[1:], "") && !slices.Contains(next.cells, "") && !next.hasNumber()
	if !certain || groupNames || textfile.LooksNumeric(header.cells[0]) {
		return 0, rows.Mismatched("the first line does not look like the header of the lines below it; declare the columns, " +
			"or set csv.skip-lines to the number of lines above the header, and csv.field-delimiter")
	}
	return i, nil
}
