package parquet

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"time"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// arrowSchemaKey is the footer key under which Arrow stores its own schema. The reader needs that schema to recognize durations,
// which Arrow writes as plain integers because Parquet has no duration type.
const arrowSchemaKey = "ARROW:schema"

// Numbers of fields and types in Arrow's Message.fbs and Schema.fbs.
const (
	messageHeader                          = 2
	schemaFields                           = 1
	fieldTypeKind, fieldType, fieldMembers = 2, 3, 5
	durationKind, durationUnit             = 18, 0
)

// flatBuffer is a FlatBuffer. An offset outside the buffer reads as zero, which also means an absent field.
type flatBuffer []byte

func (b flatBuffer) number(at, size int) int {
	var n [4]byte
	if at > 0 && at <= len(b)-size {
		copy(n[:], b[at:at+size])
	}
	return int(int32(binary.LittleEndian.Uint32(n[:])))
}

// `follow` reads the offset that is stored at position `at`, and returns the position that the offset points to.
func (b flatBuffer) follow(at int) int { return at + b.number(at, 4) }

// `field` returns the position of a table's field, or 0.
func (b flatBuffer) field(table, i int) int {
	offsets, entry := table-b.number(table, 4), 4+2*i
	if entry >= b.number(offsets, 2) || b.number(offsets+entry, 2) == 0 {
		return 0
	}
	return table + b.number(offsets+entry, 2)
}

// arrowSchema collects the leaves of an Arrow schema.
type arrowSchema struct {
	flatBuffer
	units  []time.Duration // the unit of each leaf that is a duration, and 0 for other leaves
	visits int             // remaining visits, because damaged offsets can form cycles
}

// durationUnits returns the unit of each column that is a duration, and 0 for the others. It returns nil if the footer holds no
// Arrow schema that fits the file.
func (f *footer) durationUnits(leaves int) []time.Duration {
	for _, entry := range f.Properties {
		if entry.Key != arrowSchemaKey {
			continue
		}
		message, _ := base64.StdEncoding.DecodeString(entry.Value) // a truncated schema just lacks leaves
		s, root := arrowSchema{flatBuffer: message, visits: len(f.Schema)}, 4
		if bytes.HasPrefix(message, []byte("\xff\xff\xff\xff")) { // since Arrow 0.15, this mark precedes the length
			root = 8
		}
		s.addLeaves(s.field(s.follow(s.field(s.follow(root), messageHeader)), schemaFields), 0)
		if len(s.units) == leaves {
			return s.units
		}
	}
	return nil
}

// addLeaves adds the leaves below a list of fields, and reports whether the list contains any field. The list's offset is stored at
// position `at`.
func (s *arrowSchema) addLeaves(at, depth int) bool {
	list := s.follow(at)
	count := s.number(list, 4)
	for i := 1; i <= count && s.visits > 0 && depth <= 2*rows.MaxDepth; i++ {
		s.visits--
		if field := s.follow(list + 4*i); !s.addLeaves(s.field(field, fieldMembers), depth+1) {
			s.units = append(s.units, s.unitOf(field))
		}
	}
	return count > 0
}

func (s *arrowSchema) unitOf(field int) time.Duration {
	if s.number(s.field(field, fieldTypeKind), 1) != durationKind {
		return 0
	}
	at := s.field(s.follow(s.field(field, fieldType)), durationUnit)
	if at == 0 {
		return time.Millisecond
	}
	return map[int]time.Duration{0: time.Second, 1: time.Millisecond, 2: time.Microsecond, 3: time.Nanosecond}[s.number(at, 2)]
}

// markDurations sets the duration unit of each leaf below the node.
func (n *node) markDurations(units []time.Duration) {
	if n.children == nil && n.leaf < len(units) {
		n.unit = units[n.leaf]
	}
	for _, child := range n.children {
		child.markDurations(units)
	}
}
