package lines

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// maxNameBytes limits the total size of the names that a speller remembers from earlier objects. Above the limit, the speller
// forgets all names.
const maxNameBytes = 64 << 10

// maxNames is the maximum number of names that a speller holds at once. An object that would exceed this limit is rejected for
// having too many fields.
const maxNames = 2 * maxNameBytes

var errTooManyFields = rows.Reject("an object has more than %d fields", maxNames-maxNameBytes)

// speller validates JSON objects, rewrites their field names to the spelling that a type uses, and adds any missing partition
// columns. If nothing needs to change, the speller costs about as much as validation alone.
type speller struct {
	fields    rows.Columns
	constants rows.Constants
	source    *rows.Conventions
	checker   rows.Checker
	inner     map[*rows.Type]*speller

	names     map[string]*name
	nameBytes int
	start     name // start.next is the first name of the last object
	objects   int  // counts the calls of spell

	lacking    rows.Constants
	row, value []byte
}

// `name` is a field name that has occurred in an object.
type name struct {
	text  string
	label []byte
	// `exact` is the field's own name, if that is spelled differently from this name. `within` is the field's type, if the field's
	// values contain names too.
	exact  *name
	within *rows.Type
	// `spelling` says whether the name has turned out to be another field than `exact`.
	spelling *rows.Convention
	// `constant` is the index of the constant column with this name, or -1.
	constant int
	// `next` is the name that most recently followed this one. `seen` is the last object that contained this name, and `taken` is
	// the last object that got this name by respelling.
	next        *name
	seen, taken int
}

func newSpeller(fields rows.Columns, constants rows.Constants, source *rows.Conventions) *speller {
	return &speller{fields: fields, constants: constants, source: source, names: map[string]*name{}, inner: map[*rows.Type]*speller{}}
}

// `advance` moves to the field that follows the field named `last`. It returns the entry for the new field's name, or nil at the
// end of the object.
func (p *speller) advance(s *rows.Scanner, last *name) *name {
	var expected []byte
	if last.next != nil {
		expected = last.next.label
	}
	ok, labelled := s.NextLabelled(expected)
	if !ok {
		return nil
	}
	if !labelled {
		last.next = p.lookUp(s.Name)
	}
	return last.next
}

func (p *speller) lookUp(text []byte) *name {
	n := p.names[string(text)]
	if n != nil {
		return n
	}
	n = &name{text: string(text), label: rows.Label(string(text))}
	n.constant = slices.IndexFunc(p.constants, func(c rows.Constant) bool { return rows.Fold(c.Name) == rows.Fold(n.text) })
	p.names[n.text], p.nameBytes = n, p.nameBytes+len(text)+1
	if i := p.fields.Find(n.text); i >= 0 {
		if hasNames(&p.fields[i].Type) {
			n.within = &p.fields[i].Type
		}
		if p.fields[i].Name != n.text {
			n.exact = p.lookUp([]byte(p.fields[i].Name))
			n.spelling = p.source.Spelling(p.fields.Names(), n.exact.text, n.text)
		}
	}
	return n
}

func hasNames(t *rows.Type) bool { return t.Kind == rows.Row || t.Elem != nil && hasNames(t.Elem) }

// `spell` returns the object with its names respelled, and reports whether anything changed. The result is valid until the next
// call.
func (p *speller) spell(object []byte) (_ []byte, changed bool, err error) {
	p.objects++
	if p.nameBytes > maxNameBytes {
		p.names, p.nameBytes, p.start = map[string]*name{}, 0, name{}
	}
	changed = len(p.constants) > 0
	s := rows.Fields(object)
	for n := p.advance(&s, &p.start); n != nil && err == nil; n = p.advance(&s, n) {
		if n.seen == p.objects || len(p.names) > maxNames {
			return nil, false, cmp.Or(p.checker.Check(object), errTooManyFields) // the checker names the duplicate
		}
		n.seen = p.objects
		switch changed = changed || n.exact != nil; {
		case changed || s.Value[0] != '{' && s.Value[0] != '[': // rewrite validates the value
		case n.within == nil:
			err = p.checker.Check(s.Value)
		default:
			p.value, changed, err = p.appendValue(p.value[:0], s.Value, n.within)
		}
	}
	if err = cmp.Or(err, s.Err); err != nil || !changed {
		return object, false, err
	}
	p.row, err = p.rewrite(object)
	return p.row, true, err
}

// `rewrite` returns the new form of the object that `spell` has just examined.
func (p *speller) rewrite(object []byte) ([]byte, error) {
	row := append(p.row[:0], '{')
	p.lacking = append(p.lacking[:0], p.constants...)
	s := rows.Fields(object)
	for n := p.advance(&s, &p.start); n != nil; n = p.advance(&s, n) {
		label, err := p.labelOf(n, s.Value, object)
		if err != nil {
			return row, rows.InColumn(n.exact.text, err)
		} else if label == nil {
			continue
		}
		if n.constant >= 0 {
			p.lacking = slices.DeleteFunc(p.lacking, func(c rows.Constant) bool { return c.Name == p.constants[n.constant].Name })
		}
		if row, _, err = p.appendValue(append(row, label...), s.Value, n.within); err != nil {
			return row, err
		}
		row = append(row, ',')
	}
	return p.lacking.AddTo(rows.Close(row, '}'))
}

// labelOf returns the label under which a field of the current object is passed on. It returns nil if the field must be left out,
// because the program would take it for another one.
func (p *speller) labelOf(n *name, v rows.Value, object []byte) ([]byte, error) {
	if n.exact == nil {
		return n.label, nil
	}
	if n.exact.seen == p.objects {
		exact, _ := rows.Field(object, n.exact.text) // `spell` has scanned the object
		_, err := n.spelling.Fills(v, exact)
		return n.label, err
	}
	if fills, _ := n.spelling.Fills(v, nil); !fills { // it fails only beside the exact name
		return nil, nil
	}
	if n.exact.taken == p.objects {
		return nil, rows.ErrRespelledTwice
	}
	n.exact.taken = p.objects
	return n.exact.label, nil
}

// appendValue validates a value and appends it, with its field names spelled as in t. t may be nil. A value that is not of type t
// is appended unchanged.
func (p *speller) appendValue(dst []byte, v rows.Value, t *rows.Type) (_ []byte, changed bool, err error) {
	switch {
	case v[0] != '{' && v[0] != '[':
		return append(dst, v...), false, nil
	case t != nil && t.Kind == rows.Row && v[0] == '{':
		if p.inner[t] == nil {
			p.inner[t] = newSpeller(t.Fields, nil, p.source)
		}
		v, changed, err = p.inner[t].spell(v)
		return append(dst, v...), changed, err
	case t != nil && t.Kind == rows.Array && v[0] == '[':
		return p.appendMembers(dst, rows.Elements(v), "[]", t.Elem)
	case t != nil && t.Kind == rows.Map && v[0] == '{':
		if err := p.checker.Check(v); err != nil {
			return dst, false, err
		}
		return p.appendMembers(dst, rows.Fields(v), "{}", t.Elem)
	}
	return append(dst, v...), false, p.checker.Check(v)
}

func (p *speller) appendMembers(dst []byte, s rows.Scanner, brackets string, t *rows.Type) (_ []byte, changed bool, err error) {
	for dst = append(dst, brackets[0]); s.Next() && err == nil; dst = append(dst, ',') {
		if s.Key != nil {
			dst = append(append(dst, s.Key...), ':')
		}
		var differs bool
		dst, differs, err = p.appendValue(dst, s.Value, t)
		changed = changed || differs
	}
	return rows.Close(dst, brackets[1]), changed, err
}
