package intake

import (
	"reflect"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// These constants give the memory overhead, in bytes, of the parts of a decoded message in Go. A list grows in steps, so an
// element's slot in its list counts twice.
const (
	pointerBytes  = 2 * 8
	textBytes     = 2 * 24
	mapEntryBytes = 96
)

// `shape` describes how much memory the fields of a message type take.
type shape struct {
	// `bytes` is the size of the message's struct.
	bytes  int64
	fields map[protowire.Number]fieldShape
	// largestElement is the size of the largest struct that a list holds, in this message or in a nested message.
	largestElement int64
}

type fieldShape struct {
	// `each` is the memory that one occurrence of the field takes in addition to its content.
	each int64
	// `packed` is set for a list of numbers, whose elements may all be in one occurrence.
	packed bool
	// `message` is nil for a field that is not a message.
	message *shape
}

// `shapes` caches a *shape for each protoreflect.MessageDescriptor that has been requested.
var shapes sync.Map

func shapeOf(d protoreflect.MessageDescriptor) *shape {
	s, ok := shapes.Load(d)
	if !ok {
		s, _ = shapes.LoadOrStore(d, newShape(d, map[protoreflect.MessageDescriptor]*shape{}))
	}
	return s.(*shape)
}

func newShape(d protoreflect.MessageDescriptor, seen map[protoreflect.MessageDescriptor]*shape) *shape {
	if s := seen[d]; s != nil {
		return s
	}
	s := &shape{bytes: mapEntryBytes, fields: map[protowire.Number]fieldShape{}}
	seen[d] = s
	if t, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName()); err == nil && !d.IsMapEntry() {
		s.bytes = int64(reflect.TypeOf(t.Zero().Interface()).Elem().Size())
	}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		var field fieldShape
		switch kind := f.Kind(); {
		case kind == protoreflect.MessageKind:
			field.message = newShape(f.Message(), seen)
			field.each = field.message.bytes + pointerBytes
			s.largestElement = max(s.largestElement, field.message.largestElement)
			if f.IsList() {
				s.largestElement = max(s.largestElement, field.each)
			}
		case !f.IsList():
		case kind == protoreflect.StringKind || kind == protoreflect.BytesKind:
			field.each = textBytes
		case kind == protoreflect.Uint32Kind || kind == protoreflect.Sint32Kind || kind == protoreflect.Int32Kind || kind == protoreflect.EnumKind:
			field.each, field.packed = 4, true
		default:
			field.each, field.packed = 8, true
		}
		s.fields[f.Number()] = field
	}
	return s
}

// decodedBytes estimates the memory that a message in the wire format takes once it is decoded. decodedBytes itself allocates no
// memory. It returns false if the bytes are not a valid message, or are nested too deeply.
func (s *shape) decodedBytes(b []byte, depth int) (total int64, ok bool) {
	if depth > maxDepth {
		return 0, false
	}
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 || kind == protowire.StartGroupType { // proto3 has no groups, and groups nest without a length
			return 0, false
		}
		n := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if n < 0 {
			return 0, false
		}
		field, value := s.fields[number], b[tag:tag+n]
		b = b[tag+n:]
		switch {
		case kind == protowire.BytesType && field.message != nil:
			content, _ := protowire.ConsumeBytes(value)
			inner, ok := field.message.decodedBytes(content, depth+1)
			if !ok {
				return 0, false
			}
			total += field.each + inner
		case kind == protowire.BytesType && field.packed:
			total += field.each * varints(value)
		default:
			total += field.each + int64(tag+n)
		}
	}
	return total, true
}

// varints returns an upper bound on the count of numbers in a packed list. For a short list, it returns the length in bytes. Only a
// long list is scanned, because every batch of records has packed lists.
func varints(b []byte) (n int64) {
	if len(b) <= 256<<10 {
		return int64(len(b))
	}
	for _, c := range b {
		if c < 0x80 {
			n++
		}
	}
	return n
}
