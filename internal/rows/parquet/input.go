package parquet

import (
	"encoding/binary"
	"fmt"

	"github.com/parquet-go/parquet-go/encoding/thrift"
)

// Damage can show up at any value, so decoders report errors by panicking with one of these types, as encoding/gob does.
// reader.catch turns the panics into errors.
type (
	damage string              // the file is corrupt, or uses a feature that is not supported
	outage struct{ err error } // the storage has failed, or the node has no room
)

const cutOff = damage("a page or the footer is shorter than its content")

func fail(format string, args ...any) { panic(damage(fmt.Sprintf(format, args...))) }

// `input` holds the bytes that remain to be decoded.
type input []byte

func (in *input) take(n int) []byte {
	if uint(n) > uint(len(*in)) {
		panic(cutOff)
	}
	taken := (*in)[:n:n]
	*in = (*in)[n:]
	return taken
}

// `prefixed` reads a length, and then that many bytes.
func (in *input) prefixed() []byte { return in.take(int(binary.LittleEndian.Uint32(in.take(4)))) }

func (in *input) uvarint() uint64 {
	v, n := binary.Uvarint(*in)
	if n <= 0 {
		panic(cutOff)
	}
	*in = (*in)[n:]
	return v
}

func (in *input) varint() int64 {
	v := in.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// Types of Thrift's compact protocol.
const (
	thriftTrue = iota + 1
	thriftFalse
	thriftByte
	thriftI16
	thriftI32
	thriftI64
	thriftDouble
	thriftBinary
	thriftList
	thriftSet
	thriftMap
	thriftStruct
)

// maxListed limits the number of structures in a footer's lists. listedBytes is the approximate size of each decoded structure.
const maxListed, listedBytes = 2 << 20, 100

// unmarshal decodes the Thrift structure at the start of b and returns the structure's length, or 0 if b ends within the structure.
// unmarshal checks the structure before calling the library, because the library would allocate as much memory as any length field
// claims.
func unmarshal(b []byte, v any) int {
	n, _ := measure(b)
	if n == 0 {
		return 0
	}
	if err := thrift.Unmarshal(new(thrift.CompactProtocol), b[:n], v); err != nil {
		fail("invalid metadata: %v", err)
	}
	return n
}

// `measure` returns the length of the Thrift structure at the start of b, and the number of nested structures that are list
// elements. The length is 0 if b ends within the structure.
func measure(b []byte) (n, listed int) {
	defer func() {
		if p := recover(); p != nil && p != cutOff {
			panic(p)
		}
	}()
	w := thriftWalker{input: b}
	w.skip(thriftStruct, 0)
	return len(b) - len(w.input), w.listed
}

type thriftWalker struct {
	input
	listed int
}

func (w *thriftWalker) skip(kind byte, depth int) {
	if depth > 32 || w.listed > maxListed {
		fail("the metadata is nested too deeply or has more than %d entries", maxListed)
	}
	switch kind {
	case thriftTrue, thriftFalse, thriftByte:
		w.take(1)
	case thriftI16, thriftI32, thriftI64:
		w.uvarint()
	case thriftDouble:
		w.take(8)
	case thriftBinary:
		w.take(int(w.uvarint()))
	case thriftList, thriftSet:
		w.skipList(depth + 1)
	case thriftStruct:
		for header := w.take(1)[0]; header != 0; header = w.take(1)[0] {
			if header>>4 == 0 {
				w.uvarint()
			}
			if field := header & 15; field != thriftTrue && field != thriftFalse {
				w.skip(field, depth+1)
			}
		}
	default:
		fail("invalid metadata: unexpected Thrift type %d", kind)
	}
}

func (w *thriftWalker) skipList(depth int) {
	header := w.take(1)[0]
	n := uint64(header >> 4)
	if n == 15 {
		n = w.uvarint()
	}
	for range n {
		w.skip(header&15, depth)
		if header&15 == thriftStruct {
			w.listed++
		}
	}
}
