package debezium

import (
	"bytes"
	"encoding/json"
	"strconv"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// maxCached limits the total size of the schemas that one JSONDecoder caches.
const maxCached = 16 << 20

// connectSchema is a schema in the form that Kafka Connect's JsonConverter writes.
type connectSchema struct {
	Type, Name, Field string
	Parameters        map[string]string
	Fields            []connectSchema
	Items, Values     *connectSchema
}

// JSONDecoder returns a function that decodes the messages of Kafka Connect's JsonConverter. If a message has a schema, the result
// is the payload with its logical types converted. `logical` converts all types except decimals and times.
func JSONDecoder(logical func(kind, name string, parameters map[string]string) rows.Normalizer) rows.Transcoder {
	d := &jsonDecoder{logical: logical, schemas: map[string]rows.Normalizer{}}
	d.wrapper = d.NewBinder([]string{"schema", "payload"})
	return d.decode
}

type jsonDecoder struct {
	rows.Converter
	logical func(kind, name string, parameters map[string]string) rows.Normalizer
	wrapper *rows.Binder
	schemas map[string]rows.Normalizer
	cached  int

	// `prefix` holds the previous message up to the start of that message's payload. The schema makes up most of a message, and
	// rarely changes.
	prefix []byte
	last   rows.Normalizer
}

func (d *jsonDecoder) decode(dst, message []byte) ([]byte, error) {
	if rest, ok := bytes.CutPrefix(message, d.prefix); ok && d.last != nil {
		if payload, ok := bytes.CutSuffix(rest, []byte("}")); ok && d.Check(payload) == nil {
			return d.last(dst, bytes.TrimSpace(payload))
		}
	}
	if err := d.Check(message); err != nil {
		return dst, err
	}
	if s := rows.Fields(message); s.Next() && (string(s.Name) == "schema" || string(s.Name) == "payload") {
		if parts, err := d.wrapper.Bind(message); err == nil && parts[0] != nil && parts[1] != nil {
			if err := d.use(parts[0]); err != nil {
				return dst, err
			}
			return d.last(dst, parts[1])
		}
	}
	return append(dst, bytes.TrimSpace(message)...), nil
}

func (d *jsonDecoder) use(text []byte) error {
	convert := d.schemas[string(text)]
	if convert == nil {
		var schema connectSchema
		if len(text) > rows.MaxSchema || json.Unmarshal(text, &schema) != nil {
			return rows.Reject("the message's schema is larger than 1 MiB, or is not one of Kafka Connect")
		}
		d.cached += len(text)
		if d.cached > maxCached || len(d.schemas) >= rows.MaxSchemas {
			clear(d.schemas)
			d.cached = len(text)
		}
		inner := d.compile(&schema)
		convert = func(dst []byte, v rows.Value) ([]byte, error) { return apply(inner, dst, v) }
		d.schemas[string(text)] = convert
	}
	d.last, d.prefix = convert, append(append(append(d.prefix[:0], `{"schema":`...), text...), `,"payload":`...)
	return nil
}

func apply(convert rows.Normalizer, dst []byte, v rows.Value) ([]byte, error) {
	if convert == nil || v.IsNull() {
		return append(dst, v...), nil
	}
	return convert(dst, v)
}

// `compile` returns the converter for a schema's values, or nil if those values are already in row form.
func (d *jsonDecoder) compile(s *connectSchema) rows.Normalizer {
	if s == nil {
		return nil
	}
	if convert := d.logical(s.Type, s.Name, s.Parameters); convert != nil {
		return convert
	}
	switch t, isTime := rows.Temporals[s.Name]; {
	case isTime && s.Type != "struct":
		return func(dst []byte, v rows.Value) ([]byte, error) {
			n, err := d.Int(v, 64)
			if err != nil {
				return dst, err
			}
			return t.Append(dst, n)
		}
	case s.Name == "org.apache.kafka.connect.data.Decimal":
		scale := rows.Quote(s.Parameters["scale"])
		return func(dst []byte, v rows.Value) ([]byte, error) { return d.appendDecimal(dst, v, scale) }
	case s.Name == "io.debezium.data.VariableScaleDecimal":
		binder := d.NewBinder([]string{"value", "scale"})
		return func(dst []byte, v rows.Value) ([]byte, error) {
			parts, err := binder.Bind(v)
			if err != nil {
				return dst, v.Unexpected("a value and a scale")
			}
			return d.appendDecimal(dst, parts[0], parts[1])
		}
	case s.Type == "array":
		return members("[]", rows.Elements, nil, d.compile(s.Items))
	case s.Type == "map":
		return members("{}", rows.Fields, nil, d.compile(s.Values))
	}
	fields := map[string]rows.Normalizer{}
	for _, f := range s.Fields {
		if convert := d.compile(&f); convert != nil {
			fields[f.Field] = convert
		}
	}
	return members("{}", rows.Fields, fields, nil)
}

func (d *jsonDecoder) appendDecimal(dst []byte, v, scale rows.Value) ([]byte, error) {
	if !v.IsText() { // decimal.format=NUMERIC
		return d.AppendScalar(dst, v, &rows.Type{Kind: rows.Decimal})
	}
	digits, err := d.Int(scale, strconv.IntSize)
	if err != nil {
		return dst, rows.InColumn("scale", err)
	}
	unscaled, err := d.Bytes(v, 0)
	if err != nil {
		return dst, err
	}
	return rows.AppendBinaryDecimal(dst, unscaled, int(digits))
}

// `members` returns a converter for the members of an object or array. Each member is converted either by its entry in `byName` or
// by `all`.
func members(brackets string, scan func([]byte) rows.Scanner, byName map[string]rows.Normalizer, all rows.Normalizer) rows.Normalizer {
	if len(byName) == 0 && all == nil {
		return nil
	}
	return func(dst []byte, v rows.Value) (_ []byte, err error) {
		s := scan(v)
		for dst = append(dst, brackets[0]); s.Next(); dst = append(dst, ',') {
			if s.Key != nil {
				dst = append(append(dst, s.Key...), ':')
			}
			if all != nil {
				dst, err = apply(all, dst, s.Value)
			} else if dst, err = apply(byName[string(s.Name)], dst, s.Value); err != nil {
				err = rows.InColumn(string(s.Name), err)
			}
			if err != nil {
				return dst, err
			}
		}
		return rows.Close(dst, brackets[1]), s.Err
	}
}
