package avro

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// `defaults` encodes the default values of fields. The default of a record may expand to the defaults of the record's fields, so
// `steps` limits the work.
type defaults struct{ steps int }

// `of` returns the encoded default of field i.
func (d *defaults) of(record *node, i int) ([]byte, bool) {
	if !record.Fields[i].HasDefault {
		return nil, false
	}
	return d.append([]byte{}, record.children[i], record.Fields[i].Default)
}

// `append` appends the encoding of a value that the Avro library has parsed, and reports whether the value is of type n.
func (d *defaults) append(dst []byte, n *node, value any) ([]byte, bool) {
	d.steps++
	if d.steps > 100_000 || len(dst) > rows.MaxRecord {
		return dst, false
	}
	if n.Type == "union" {
		for i, branch := range n.children {
			if out, ok := d.append(appendInt(dst, i), branch, value); ok {
				return out, true
			}
		}
		return dst, false
	}
	switch v := value.(type) {
	case bool:
		return appendBool(dst, v), n.Type == "boolean"
	case int32:
		return appendInt(dst, int(v)), n.Type == "int"
	case int64:
		return binary.AppendVarint(dst, v), n.Type == "long"
	case float32:
		return appendFloat(dst, float64(v), 32), n.Type == "float"
	case float64:
		return appendFloat(dst, v, 64), n.Type == "double"
	case string:
		if i := slices.Index(n.Symbols, v); i >= 0 {
			return appendInt(dst, i), n.Type == "enum"
		}
		return appendBytes(dst, []byte(v)), n.Type == "string"
	case []byte:
		if n.Type == "fixed" {
			return append(dst, v...), len(v) == n.Size
		}
		return appendBytes(dst, v), n.Type == "bytes"
	case []any:
		ok := n.Type == "array"
		for i := 0; ok && i < len(v); i++ {
			dst, ok = d.append(appendInt(dst, 1), n.children[0], v[i])
		}
		return append(dst, 0), ok
	case map[string]any:
		return d.appendObject(dst, n, v)
	}
	return dst, n.isNull()
}

func (d *defaults) appendObject(dst []byte, n *node, object map[string]any) (_ []byte, ok bool) {
	if n.Type == "map" {
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if dst, ok = d.append(appendBytes(appendInt(dst, 1), []byte(key)), n.children[0], object[key]); !ok {
				return dst, false
			}
		}
		return append(dst, 0), true
	}
	ok = n.Type == "record"
	for i := 0; ok && i < len(n.Fields); i++ {
		value, given := object[n.Fields[i].Name]
		if !given {
			value = n.Fields[i].Default
		}
		dst, ok = d.append(dst, n.children[i], value)
	}
	return dst, ok
}
