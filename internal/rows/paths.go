package rows

import (
	"cmp"
	"slices"

	"github.com/holdfast-io/holdfast/internal/bom"
)

// Paths finds the fields of nested objects. It matches names as a Binder with FoldNames does, and ignores other fields. The zero value
// has no columns.
type Paths struct {
	// `columns` read this value as a whole.
	columns  []int
	names    []string
	children []*Paths
	binder   *Binder

	// `shape` has the fields of an earlier object, and `closing` is its text after the last value. An object of the same shape is read
	// in one pass, without a look at any name.
	shape   []shapedField
	closing string
	// `bound` counts the objects that the binder has read.
	bound int
}

type shapedField struct {
	// `before` is the text between the previous value and this one.
	before string
	// `child` is nil for a field that no column reads.
	child *Paths
}

// A shape is learned from one in learnEvery of the objects that the binder reads, if it has at most maxShapeBytes.
const learnEvery, maxShapeBytes = 64, 64 << 10

// Add makes a column read the value at a path.
func (p *Paths) Add(path []string, column int) {
	if len(path) == 0 {
		p.columns = append(p.columns, column)
		return
	}
	if !slices.Contains(p.names, path[0]) {
		p.names = append(p.names, path[0])
		p.children = append(p.children, &Paths{})
	}
	p.children[slices.Index(p.names, path[0])].Add(path[1:], column)
}

// Reserve keeps a column from taking a field that has the exact name of another declared column, even one that is not read.
// `declared` has the paths of all columns in order, including the added ones. Call Reserve after the last Add.
func (p *Paths) Reserve(declared [][]string) {
	read, folded := map[string]*Paths{}, map[string]bool{}
	for i, name := range p.names {
		read[name], folded[Fold(name)] = p.children[i], true
	}
	below := map[string][][]string{}
	p.names, p.children = nil, nil
	for _, path := range declared {
		if len(path) == 0 || !folded[Fold(path[0])] {
			continue
		}
		if below[path[0]] == nil {
			p.names = append(p.names, path[0])
			p.children = append(p.children, cmp.Or(read[path[0]], &Paths{}))
		}
		below[path[0]] = append(below[path[0]], path[1:])
	}
	for i, child := range p.children {
		child.Reserve(below[p.names[i]])
	}
}

// Find sets each column to its value in the object, or to nil. It has the errors of Binder.Bind.
func (p *Paths) Find(object []byte, columns []Value) error {
	clear(columns)
	if p.match(object, 0, 1, columns) == len(object) {
		return nil
	}
	clear(columns)
	return p.bind(object, columns)
}

// FindInMessage is like Find, for the bytes of a message that no format has checked. NaN and the infinities may lack their quotes.
func (p *Paths) FindInMessage(message []byte, columns []Value) error {
	switch {
	case len(message) > MaxRecord:
		return ErrTooLarge
	case p.Find(message, columns) == nil:
		return nil
	case len(message) > 0 && message[0] == 0:
		return ErrRegistryMessage
	}
	return p.Find(QuoteNonFinite(bom.Trim(message)), columns)
}

// ErrRegistryMessage rejects a message that should be JSON, and begins as a Schema Registry's messages do.
var ErrRegistryMessage = Reject("expected JSON, got the magic byte of a Schema Registry; use a format with the registry")

// match reads an object of the known shape that begins at text[i]. It returns the index after the object, or a negative number.
func (p *Paths) match(text []byte, i, depth int, columns []Value) int {
	if p.closing == "" {
		return badSyntax
	}
	for _, f := range p.shape {
		start := skipWord(text, i, f.before)
		switch {
		case start < 0:
			return start
		case f.child != nil && len(f.child.names) > 0 && at(text, start) != 'n':
			i = f.child.match(text, start, depth+1, columns)
		default:
			i = skipValue(text, start, depth)
		}
		if i < 0 {
			return i
		}
		if f.child != nil {
			f.child.set(columns, text[start:i])
		}
	}
	return skipWord(text, i, p.closing)
}

func (p *Paths) set(columns []Value, v Value) {
	for _, column := range p.columns {
		columns[column] = v
	}
}

func (p *Paths) bind(object []byte, columns []Value) error {
	if p.binder == nil {
		p.binder = (&Converter{IgnoreUnknown: true, FoldNames: true, Conventions: new(Conventions)}).NewBinder(p.names)
	}
	fields, err := p.binder.Bind(object)
	if p.binder.unsettled { // the known shape may take a field that is another one
		p.closing = ""
	}
	if err != nil {
		return err
	}
	if p.bound%learnEvery == 0 && len(object) <= maxShapeBytes && !p.binder.unsettled {
		p.learn(object, fields)
	}
	p.bound++
	for i, field := range fields {
		child := p.children[i]
		child.set(columns, field)
		if len(child.names) == 0 || field.IsNull() {
			continue
		}
		if err := child.bind(field, columns); err != nil {
			return InColumn(p.names[i], err)
		}
	}
	return nil
}

// learn notes the shape of a valid object, in which the binder has found the given fields.
func (p *Paths) learn(object []byte, fields []Value) {
	p.shape = p.shape[:0]
	end := 0
	for s := Fields(object); s.Next(); end = s.next {
		f := shapedField{before: string(object[end : s.next-len(s.Value)])}
		if i := slices.IndexFunc(fields, func(v Value) bool { return v != nil && &v[0] == &s.Value[0] }); i >= 0 {
			f.child = p.children[i]
		}
		p.shape = append(p.shape, f)
	}
	p.closing = string(object[end:])
}
