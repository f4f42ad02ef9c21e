package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// A `sample` is the text of a type, and a function that appends a random value of that type.
type sample struct {
	schema string
	value  func(dst []byte) []byte
}

type sampler struct {
	*rand.Rand
	records int
}

func pick[T any](s *sampler, from ...T) T { return from[s.IntN(len(from))] }

func (s *sampler) number(bits int) func([]byte) []byte {
	return func(dst []byte) []byte {
		n := int64(s.Uint64()) >> (64 - bits) >> s.IntN(bits)
		return binary.AppendVarint(dst, pick(s, n, n, max(n, -n), max(n, -n), 1e8-1+n%2, 86_400_000*20_000+n%1e8))
	}
}

func (s *sampler) smallNumber(dst []byte) []byte { return appendInt(dst, s.IntN(1<<s.IntN(27))) }

func (s *sampler) text(dst []byte) []byte {
	b := make([]byte, s.IntN(pick(s, 4, 10, 20, 20, 40, 40, 300, window+100)))
	for i := range b {
		b[i] = byte('a' + s.IntN(26))
	}
	if s.IntN(4) == 0 {
		b = slices.Insert(b, s.IntN(len(b)+1), []byte(pick(s, `"`, `\`, "\n", "\x00", "\x1f", " ", "\x7f", "ü", "€", "\xff"))...)
	}
	return appendBytes(dst, b)
}

func (s *sampler) decimal(dst []byte) []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, s.Uint64()), uint64(int64(s.Uint64())>>s.IntN(64)))
	return appendBytes(dst, b[16-s.IntN(11):])
}

func (s *sampler) double(dst []byte) []byte {
	return appendFloat(dst, pick(s, float64(s.IntN(1e4))/100, s.NormFloat64(), math.Float64frombits(s.Uint64()), math.Inf(-1), 0), 64)
}

func (s *sampler) scalar() sample {
	logical := func(kind string, names ...string) string {
		return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, pick(s, names...))
	}
	return pick(s,
		sample{`"long"`, s.number(64)}, sample{`"int"`, s.smallNumber}, sample{`"int"`, s.number(33)},
		sample{`"string"`, s.text}, sample{`"string"`, s.text}, sample{`"bytes"`, s.text}, sample{`"double"`, s.double},
		sample{`"boolean"`, func(dst []byte) []byte { return appendBool(dst, s.IntN(2) == 0) }},
		sample{`"float"`, func(dst []byte) []byte { return appendFloat(dst, s.NormFloat64(), 32) }},
		sample{fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":30,"scale":%d}`, s.IntN(21)), s.decimal},
		sample{logical("long", "timestamp-millis", "timestamp-micros", "timestamp-nanos", "local-timestamp-millis"), s.number(64)},
		sample{logical("int", "date", "time-millis"), s.smallNumber},
	)
}

func (s *sampler) fieldType(depth int) sample {
	inner := s.scalar()
	if depth > 0 && s.IntN(8) == 0 {
		inner, _ = s.record(depth - 1)
	}
	switch null := s.IntN(8); null {
	case 0, 1:
		return sample{fmt.Sprintf([]string{`["null",%s]`, `[%s,"null"]`}[null], inner.schema), func(dst []byte) []byte {
			if s.IntN(3) == 0 {
				return appendInt(dst, null)
			}
			return inner.value(appendInt(dst, 1-null))
		}}
	case 2:
		return sample{`{"type":"array","items":` + inner.schema + `}`, func(dst []byte) []byte {
			return append(inner.value(inner.value(appendInt(dst, 2))), 0)
		}}
	}
	return inner
}

// `record` also returns a reader's schema, in which fields are missing, added or of another type.
func (s *sampler) record(depth int) (written sample, reader string) {
	const record, field = `{"type":"record","name":"R%d","fields":[%s]}`, `{"name":"%s%d","type":%s}`
	var types []sample
	var fields, read []string
	for i := range 1 + s.IntN(pick(s, 4, 12, 12, 80)) {
		name, t := strings.Repeat("f", 1+s.IntN(pick(s, 8, 8, 60))), s.fieldType(depth)
		types, fields = append(types, t), append(fields, fmt.Sprintf(field, name, i, t.schema))
		switch s.IntN(20) {
		case 0:
		case 1:
			read = append(read, fmt.Sprintf(field, name, i, s.fieldType(0).schema))
		case 2:
			read = append(read, fields[i], fmt.Sprintf(field, "added", i, `"string","default":"x"`))
		default:
			read = append(read, fields[i])
		}
	}
	s.records++
	return sample{fmt.Sprintf(record, s.records, strings.Join(fields, ",")), func(dst []byte) []byte {
		for _, t := range types {
			dst = t.value(dst)
		}
		return dst
	}}, fmt.Sprintf(record, s.records, strings.Join(read, ","))
}

func (s *sampler) damage(b []byte) []byte {
	switch at := s.IntN(len(b)); s.IntN(8) {
	case 0:
		return b[:at]
	case 1:
		b[at] = byte(s.IntN(256))
	case 2:
		return slices.Insert(b, at, pick[byte](s, 0, 2, 0x80, 0xff))
	}
	return b
}

func parse(t *testing.T, text string) *Schema {
	schema, err := Parse(rows.SchemaText{Text: text})
	require.NoError(t, err)
	return schema
}

// A decoder for Kafka Connect's types has no plain fields, so it shows what the fields' own decoders give.
func TestPlain_GivesTheSameRowsAndErrors(t *testing.T) {
	s := &sampler{Rand: rand.New(rand.NewPCG(1, 1))}
	var row []byte
	decoded, failed := 0, 0
	for range 600 {
		written, readerText := s.record(2)
		writer := parse(t, written.schema)
		reader := pick(s, nil, parse(t, readerText))
		plain, general := writer.Decoder(reader), writer.ConnectDecoder(reader, func(string, string, map[string]string) rows.Normalizer { return nil })
		for range 30 {
			payload := s.damage(written.value(nil))
			want, wantErr := general([]byte("before"), payload)
			var err error
			row, err = plain(append(row[:0], "before"...), payload)
			if fmt.Sprintf("%T %[1]v", err) != fmt.Sprintf("%T %[1]v", wantErr) || err == nil && string(row) != string(want) {
				t.Fatalf("%x of %s:\n got %s, %v\nwant %s, %v", payload, written.schema, row, err, want, wantErr)
			}
			if err == nil {
				decoded++
			} else {
				failed++
			}
		}
	}
	if decoded < 4000 || failed < 4000 {
		t.Errorf("expected many messages of both kinds, but %d were decoded and %d failed", decoded, failed)
	}
}
