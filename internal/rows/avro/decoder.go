package avro

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
)

var (
	errShort = rows.Reject("the message ends before its Avro schema does")
	errLong  = rows.Reject("the message continues after its Avro schema ends")
	errRange = rows.Reject("a number in the message is out of range for its Avro schema")
)

// decode consumes one value of the decoder's input and appends the value as JSON.
type decode func(dst []byte) ([]byte, error)

type decoder struct {
	in      []byte
	short   bool // the input ended too early, and all later reads return zero
	depth   int
	skipped int // bytes of JSON that the reader has no field for
	checker rows.Checker

	records  map[[2]*node]*decode
	defaults defaults
	connect  ConnectTypes
}

// Decoder returns a function that converts payloads of the schema to rows. If `reader` is not nil, the rows follow that schema, by
// Avro's rules of resolution. A value that cannot be resolved causes a *rows.Mismatch.
func (s *Schema) Decoder(reader *Schema) rows.Transcoder { return s.ConnectDecoder(reader, nil) }

// ConnectDecoder is like Decoder, but also converts the Kafka Connect types for which `connect` returns a conversion.
func (s *Schema) ConnectDecoder(reader *Schema, connect ConnectTypes) rows.Transcoder {
	d := &decoder{records: map[[2]*node]*decode{}, connect: connect}
	root, target := s.root, cmp.Or(reader, s).root
	value := d.compile(root, target)
	if root.Type == "record" && target.Type == "record" { // as in Java, the outermost names need not match
		value = d.record(root, target)
	}
	if root.Type == "bytes" && !root.isDecimal() { // Confluent's serializers write top-level bytes without a length
		return func(dst, payload []byte) ([]byte, error) { return rows.AppendBytes(dst, payload), nil }
	}
	return func(dst, payload []byte) ([]byte, error) {
		d.in, d.short, d.depth, d.skipped = payload, false, 0, 0
		dst, err := value(dst)
		if d.short {
			err = errShort
		} else if err == nil && len(d.in) > 0 {
			err = errLong
		}
		return dst, err
	}
}

func (d *decoder) long() int64 {
	if len(d.in) > 0 && d.in[0] < 0x80 { // most lengths and indexes have one byte
		zigzag := int64(d.in[0])
		d.in = d.in[1:]
		return zigzag>>1 ^ -(zigzag & 1)
	}
	v, n := binary.Varint(d.in)
	if n <= 0 {
		d.short = true
		return 0
	}
	d.in = d.in[n:]
	return v
}

func (d *decoder) take(n int64) []byte {
	if uint64(n) > uint64(len(d.in)) {
		d.short = true
		return nil
	}
	taken := d.in[:n]
	d.in = d.in[n:]
	return taken
}

// withinLimits returns an error once decoding has exceeded its limits. This check ends loops that consume no input, such as an
// array of a billion nulls.
func (d *decoder) withinLimits(dst []byte) error {
	switch {
	case d.short:
		return errShort
	case d.depth > rows.MaxDepth:
		return rows.ErrTooDeep
	case len(dst)+d.skipped > rows.MaxRecord:
		return rows.ErrTooLarge
	}
	return nil
}

func failing(err error) decode { return func(dst []byte) ([]byte, error) { return dst, err } }

func constant(text []byte) decode {
	return func(dst []byte) ([]byte, error) { return append(dst, text...), nil }
}

var promotions = map[string][]string{
	"int": {"long", "float", "double"}, "long": {"float", "double"}, "float": {"double"}, "string": {"bytes"}, "bytes": {"string"},
}

// readableAs reports whether a value that was written as n can be read as r, judging by only the outermost level of the two types.
func (n *node) readableAs(r *node) bool {
	if n.Type != r.Type {
		return slices.Contains(promotions[n.Type], r.Type)
	}
	same := func(name string) bool { return shortName(name) == shortName(n.name) }
	return n.Size == r.Size && (same(r.name) || slices.ContainsFunc(r.Aliases, same))
}

func (d *decoder) compile(w, r *node) decode {
	switch {
	case w.Type == "union":
		branches := make([]decode, len(w.children))
		for i, branch := range w.children {
			branches[i] = d.compile(branch, r)
		}
		return d.choice(branches)
	case r.Type == "union":
		return d.branch(w, r)
	case !w.readableAs(r):
		return failing(rows.Mismatched("the message has %s, but registry.schema has %s", w.name, r.name))
	case w.isVariableDecimal():
		return d.converted(w, func(dst []byte) ([]byte, error) {
			scale := d.long()
			return rows.AppendBinaryDecimal(dst, d.take(d.long()), int(scale))
		})
	case w.Type == "record":
		return d.converted(w, d.record(w, r))
	case w.Type == "array":
		return d.blocks("[]", d.compile(w.children[0], r.children[0]))
	case w.Type == "map":
		return d.entries(d.compile(w.children[0], r.children[0]))
	case w.Type == "enum":
		return d.enum(w, r)
	}
	return d.converted(w, d.scalar(w, r))
}

// `choice` returns a decoder that reads an index, and continues with the option at that index.
func (d *decoder) choice(options []decode) decode {
	return func(dst []byte) ([]byte, error) {
		if i := d.long(); uint64(i) < uint64(len(options)) {
			return options[i](dst)
		}
		return dst, errRange
	}
}

func (d *decoder) branch(w, union *node) decode {
	i := slices.IndexFunc(union.children, func(r *node) bool { return r.name == w.name })
	if i < 0 {
		if i = slices.IndexFunc(union.children, w.readableAs); i < 0 {
			return failing(rows.Mismatched("the message has %s, which the union of registry.schema lacks", w.name))
		}
	}
	value := d.compile(w, union.children[i])
	if w.isNull() || !union.isTagged() {
		return value
	}
	return d.object([]field{{name: union.children[i].name, label: rows.Label(union.children[i].name), value: value}})
}

func (d *decoder) enum(w, r *node) decode {
	known := map[string]bool{}
	for _, symbol := range r.Symbols {
		known[symbol] = true
	}
	var symbols []decode
	for _, symbol := range w.Symbols {
		switch {
		case known[symbol]:
			symbols = append(symbols, constant(rows.Quote(symbol)))
		case r.HasEnumDefault:
			symbols = append(symbols, constant(rows.Quote(r.EnumDefault)))
		default:
			symbols = append(symbols, failing(rows.Mismatched("the enum %s of registry.schema lacks a symbol, and has no default", r.name)))
		}
	}
	return d.choice(symbols)
}

type field struct {
	name  string
	label []byte // nil if the reader has no such field
	value decode
}

func (d *decoder) record(w, r *node) decode {
	if compiled := d.records[[2]*node{w, r}]; compiled != nil { // it may still be under construction
		return func(dst []byte) ([]byte, error) { return (*compiled)(dst) }
	}
	compiled := new(decode)
	d.records[[2]*node{w, r}] = compiled
	fields, written := make([]field, len(w.Fields)), map[string]int{}
	for i, f := range w.Fields {
		written[f.Name] = i
	}
	for j, f := range r.Fields {
		names := append([]string{f.Name}, f.Aliases...)
		label := rows.Label(f.Name)
		if k := slices.IndexFunc(names, func(name string) bool { _, ok := written[name]; return ok }); k >= 0 {
			i := written[names[k]]
			fields[i] = field{f.Name, label, d.compile(w.children[i], r.children[j])}
		} else {
			fields = append(fields, field{name: f.Name, label: label, value: d.defaultOf(r, j)})
		}
	}
	for i, child := range w.children {
		if fields[i].value == nil {
			fields[i] = field{name: w.Fields[i].Name, value: d.skip(child)}
		}
	}
	*compiled = d.object(fields)
	return *compiled
}

// `skip` returns a decoder that consumes a value that the reader has no field for. The caller drops whatever the decoder appends.
func (d *decoder) skip(w *node) decode {
	switch size := int64(widths[w.Type] / 8); w.Type {
	case "int", "long":
		return func(dst []byte) ([]byte, error) { d.long(); return dst, nil }
	case "float", "double":
		return func(dst []byte) ([]byte, error) { d.take(size); return dst, nil }
	case "string", "bytes":
		return func(dst []byte) ([]byte, error) { d.take(d.long()); return dst, nil }
	case "union":
		branches := make([]decode, len(w.children))
		for i, branch := range w.children {
			branches[i] = d.skip(branch)
		}
		return d.choice(branches)
	}
	return d.compile(w, w)
}

func (d *decoder) defaultOf(record *node, i int) decode {
	encoded, ok := d.defaults.of(record, i)
	if !ok {
		return failing(rows.Mismatched("the message lacks this field; give it a default in registry.schema"))
	}
	value := d.compile(record.children[i], record.children[i])
	return func(dst []byte) ([]byte, error) {
		defer func(rest []byte) { d.in = rest }(d.in)
		d.in = encoded
		return value(dst)
	}
}

func (d *decoder) object(fields []field) decode {
	return func(dst []byte) (_ []byte, err error) {
		d.depth++
		if err := d.withinLimits(dst); err != nil {
			return dst, err
		}
		dst = append(dst, '{')
		for i := range fields {
			f, start := &fields[i], len(dst)
			if dst, err = f.value(append(dst, f.label...)); err != nil {
				return dst, rows.InColumn(f.name, err)
			}
			dst = append(dst, ',')
			if f.label == nil {
				d.skipped, dst = d.skipped+len(dst)-start, dst[:start]
			}
		}
		d.depth--
		return rows.Close(dst, '}'), nil
	}
}

func (d *decoder) blocks(brackets string, item decode) decode {
	return func(dst []byte) (_ []byte, err error) {
		d.depth++
		dst = append(dst, brackets[0])
		for count := d.long(); count != 0; count = d.long() {
			if count < 0 { // the block's size in bytes follows
				count, _ = -count, d.long()
			}
			for range count {
				if err = d.withinLimits(dst); err == nil {
					dst, err = item(dst)
				}
				dst = append(dst, ',')
				if err != nil {
					return dst, err
				}
			}
		}
		d.depth--
		return rows.Close(dst, brackets[1]), nil
	}
}

func (d *decoder) entries(value decode) decode {
	entries := d.blocks("{}", func(dst []byte) (_ []byte, err error) {
		if dst, err = rows.AppendText(dst, d.take(d.long())); err != nil {
			return dst, err
		}
		return value(append(dst, ':'))
	})
	return func(dst []byte) ([]byte, error) {
		out, err := entries(dst)
		if err != nil || d.short {
			return out, err
		}
		return out, d.checker.Check(out[len(dst):])
	}
}
