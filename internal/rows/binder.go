package rows

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/spelling"
)

// Binder matches the fields of a row to columns by name. It remembers the order of the fields, so a row with the same order as the
// previous row needs no look-up.
type Binder struct {
	converter *Converter
	names     []string
	index     map[string]int
	labels    [][]byte // `"name":` of each column
	follower  []int    // follower[i+1] is the column that last followed column i, and follower[0] came first
	values    []Value

	// Alias finds the column for a field whose name matches no column exactly. It returns the column's index, NoColumn or Omitted.
	// Set Alias before the first row, or leave it nil.
	Alias func(name string) int

	// If Alias is set, `index` also caches other names. `index` maps each such name to NoColumn, to Omitted, or to `respelled`
	// minus the column's index.
	candidates []candidate
	// `spellings` caches the conventions of other names. `unsettled` is set if the last row may change how later rows are read.
	spellings map[string]*Convention
	unsettled bool
}

// Special results of Binder.Alias. If Alias returns Omitted, the field is left out, and does not count as dropped.
const (
	NoColumn = -1
	Omitted  = -2
)

const (
	respelled = -3
	// maxRemembered limits the number of other names that `index` caches, and maxRememberedBytes limits the length of each name.
	maxRemembered, maxRememberedBytes = 1024, 128
)

// candidate is a field that Alias has matched to a column. It fills the column unless another field of the row has the column's
// exact name.
type candidate struct {
	column int
	name   []byte
	value  Value
}

// NewBinder returns a Binder that honors c.IgnoreUnknown and counts dropped fields in c.Dropped.
func (c *Converter) NewBinder(names []string) *Binder {
	n := len(names)
	b := &Binder{converter: c, names: names, index: make(map[string]int, n), follower: make([]int, n+1), values: make([]Value, n)}
	for i, name := range names {
		b.index[name] = i
		b.labels = append(b.labels, Label(name))
	}
	if c.FoldNames {
		b.Alias = byFold(names)
	}
	return b
}

// Bind returns the value of each column, nil where the field is absent. The slice is valid until the next call. Invalid JSON or a
// duplicate field causes a *Rejection. A field without a column causes a *Mismatch.
func (b *Binder) Bind(row []byte) ([]Value, error) {
	b.unsettled = false
	if b.bindCompact(row) {
		return b.values, nil
	}
	clear(b.values)
	b.candidates = b.candidates[:0]
	var unknown []byte
	var unknowns int64
	s := Fields(row)
	for last := 0; s.separator(); {
		i, known := b.follower[last], false
		if i < len(b.labels) && bytes.HasPrefix(row[s.next:], b.labels[i]) {
			s.next += len(b.labels[i])
		} else if s.name() {
			if i, known = b.index[string(s.Name)]; !known {
				i = b.alias(s.Name)
			}
		}
		switch {
		case s.Err != nil || !s.value() || i == Omitted:
		case i <= respelled:
			b.candidates = append(b.candidates, candidate{respelled - i, s.Name, s.Value})
		case i == NoColumn:
			unknowns++
			if unknowns == 1 {
				unknown = s.Name
			}
		case b.values[i] != nil:
			return nil, InColumn(b.names[i], errDuplicate)
		default:
			b.values[i], b.follower[last], last = s.Value, i, i+1
		}
	}
	if s.Err != nil {
		return nil, s.Err
	}
	if unknowns > 0 && !b.converter.IgnoreUnknown {
		name := string(unknown)
		return nil, &Mismatch{name, "there is no such column; add it, or set unknown-fields to ignore" + spelling.Suggest(name, b.names)}
	}
	b.converter.Dropped += unknowns
	if err := b.takeCandidates(); err != nil {
		return nil, err
	}
	return b.values, nil
}

// byFold returns an Alias that compares names by Fold.
func byFold(names []string) func(string) int {
	folded := map[string]int{}
	for i, name := range slices.Backward(names) {
		folded[Fold(name)] = i
	}
	return func(name string) int {
		if i, ok := folded[Fold(name)]; ok {
			return i
		}
		return NoColumn
	}
}

// `alias` computes the `index` entry for a name that is not cached yet.
func (b *Binder) alias(name []byte) int {
	if b.Alias == nil {
		return NoColumn
	}
	entry := b.Alias(string(name))
	if entry >= 0 {
		entry = respelled - entry
	}
	if len(b.index) < len(b.names)+maxRemembered && len(name) <= maxRememberedBytes {
		b.index[string(name)] = entry
	}
	return entry
}

// fills reports whether a candidate fills its column in a source's row.
func (b *Binder) fills(c candidate) (bool, error) {
	spelling, known := b.spellings[string(c.name)]
	if !known && b.converter.Conventions != nil && len(b.spellings) < maxRemembered && len(c.name) <= maxRememberedBytes {
		if b.spellings == nil {
			b.spellings = map[string]*Convention{}
		}
		spelling = b.converter.Conventions.Spelling(b.names, b.names[c.column], string(c.name))
		b.spellings[string(c.name)] = spelling
	}
	b.unsettled = b.unsettled || b.values[c.column] != nil && spelling.Shown() == 0
	fills, err := spelling.Fills(c.value, b.values[c.column])
	if err != nil {
		return false, InColumn(b.names[c.column], err)
	}
	return fills, nil
}

func (b *Binder) takeCandidates() (err error) {
	if len(b.candidates) == 0 {
		return nil
	}
	if b.converter.IgnoreUnknown {
		b.candidates = slices.DeleteFunc(b.candidates, func(c candidate) bool {
			fills, conflict := b.fills(c)
			err = cmp.Or(err, conflict)
			return !fills
		})
	}
	for _, c := range b.candidates {
		if b.values[c.column] != nil {
			return InColumn(b.names[c.column], errDuplicate)
		}
		b.values[c.column] = c.value
	}
	return err
}

// bindCompact is the fast path of Bind. It handles a row that has no spaces and lists all columns in the same order as the previous
// row.
func (b *Binder) bindCompact(row []byte) bool {
	clear(b.values)
	next, last, before := 0, 0, byte('{')
	for range b.values {
		i := b.follower[last]
		start := next + 1 + len(b.labels[i])
		if start > len(row) || row[next] != before || string(row[next+1:start]) != string(b.labels[i]) || b.values[i] != nil {
			return false
		}
		if next = skipValue(row, start, 1); next < 0 {
			return false
		}
		b.values[i], last, before = row[start:next], i+1, ','
	}
	return next > 0 && string(row[next:]) == "}"
}
