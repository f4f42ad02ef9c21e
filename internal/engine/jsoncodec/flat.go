package jsoncodec

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// flatStruct reads and writes the most common kind of record: a struct of scalars, whose strings need no escapes. It is about twice as
// fast as the library, and allocates once for all short strings. Any other value is left to the library.
type flatStruct struct {
	fields []flatField
	// `needed` has a bit for each of the first 64 fields that is needed. needsLater is set if a later one is.
	needed     uint64
	needsLater bool
	// `decodes` and `encodes` tell whether the recent values were flat.
	decodes, encodes outlook
}

type flatField struct {
	// `label` is the text that precedes the value, as in `"name":`. `start` holds its first eight bytes, and `mask` selects those.
	name, label string
	start, mask uint64
	kind        flatKind
	omitEmpty   bool
	offset      uintptr
	lead        lead
	// `needed` is set if a text that lacks the field, or has null for it, does not count as flat.
	needed bool
}

type flatKind byte

const (
	flatString flatKind = iota
	flatBool
	flatInt32
	flatInt64
	flatFloat
	flatNumber
	flatTime
	flatBytes // is decoded only if it is null
	flatNil   // a pointer, slice or map, which is flat as long as it is nil
)

var plainName = regexp.MustCompile(`^[\w -]+$`)

// newFlat returns nil unless t is a struct whose fields all have a flatKind. With needsNumbers, each number or boolean without
// omitempty is needed.
func newFlat(t reflect.Type, needsNumbers bool) *flatStruct {
	if t.Kind() != reflect.Struct || HasMethods(t) {
		return nil
	}
	s := new(flatStruct)
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		if !f.Anonymous && (!f.IsExported() || tag == "-") {
			continue
		}
		name, options, _ := strings.Cut(tag, ",")
		name = cmp.Or(name, f.Name)
		kind, flat := flatKindOf(f.Type)
		taken := slices.ContainsFunc(s.fields, func(other flatField) bool { return other.name == name })
		if !flat || f.Anonymous || taken || !plainName.MatchString(name) || options != "" && options != "omitempty" {
			return nil
		}
		field := flatField{name: name, label: `"` + name + `":`, kind: kind, omitEmpty: options != "", offset: f.Offset}
		field.needed = needsNumbers && !field.omitEmpty && (kind == flatInt32 || kind == flatInt64 || kind == flatFloat || kind == flatBool)
		if field.needed {
			s.needed |= 1 << len(s.fields)
			s.needsLater = s.needsLater || len(s.fields) >= 64
		}
		field.start = firstWord([]byte(field.label))
		field.mask = ^uint64(0) >> (64 - 8*min(len(field.label), 8))
		field.lead = newLead("," + field.label)
		if len(s.fields) == 0 {
			field.lead = newLead("{" + field.label)
		}
		s.fields = append(s.fields, field)
	}
	return s
}

func flatKindOf(t reflect.Type) (kind flatKind, flat bool) {
	switch t {
	case reflect.TypeFor[time.Time]():
		return flatTime, true
	case reflect.TypeFor[json.Number]():
		return flatNumber, true
	case reflect.TypeFor[[]byte]():
		return flatBytes, true
	}
	if HasMethods(t) {
		return 0, false
	}
	switch t.Kind() {
	case reflect.String:
		return flatString, true
	case reflect.Bool:
		return flatBool, true
	case reflect.Float64:
		return flatFloat, true
	case reflect.Int, reflect.Int32, reflect.Int64:
		if t.Size() == 4 {
			return flatInt32, true
		}
		return flatInt64, true
	case reflect.Pointer, reflect.Slice:
		return flatNil, true
	case reflect.Map:
		return flatNil, t.Key().Kind() == reflect.String // other keys may be an error, even in a nil map
	}
	return 0, false
}

// firstWord returns the first eight bytes of b, padded with zeros.
func firstWord(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.LittleEndian.Uint64(b)
	}
	var padded [8]byte
	copy(padded[:], b)
	return binary.LittleEndian.Uint64(padded[:])
}

// An `outlook` counts the consecutive values that were not flat, so that a stream of such values does not pay for each attempt.
type outlook struct{ misses atomic.Int32 }

// After mostMisses values that were not flat, only about one value in retryOneIn is tried.
const mostMisses, retryOneIn = 16, 64

func (o *outlook) worthTrying() bool {
	return o.misses.Load() < mostMisses || rand.Uint32()%retryOneIn == 0
}

func (o *outlook) note(flat bool) {
	switch misses := o.misses.Load(); {
	case flat && misses > 0:
		o.misses.Store(0)
	case !flat && misses < mostMisses:
		o.misses.Store(misses + 1)
	}
}
