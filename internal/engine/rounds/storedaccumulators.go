package rounds

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/window"
	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// accumulatorsState is the prefix of the name of the state that holds the accumulators of a key's windows.
const accumulatorsState = "window-accumulators"

// stateName returns a state name that includes the kind and type of the accumulators. Changing either creates a different state,
// and nodes do not drop the old state without permission.
func (a *Accumulators) stateName() string {
	return accumulatorsState + "-" + a.Kind + "-" + strings.ReplaceAll(a.Type, ":", "-")
}

// storedAccumulators are the accumulators of a key's open windows. They are stored in little endian as:
//
//	storesValues, 1 byte | for each window: start, 8 bytes | length, 4 bytes | accumulator
type storedAccumulators struct {
	// storesValues is set if the key's newer values are stored one by one, and are not in any accumulator.
	storesValues bool
	// `windows` is sorted by window start.
	windows []windowAccumulator
}

// windowAccumulator is the accumulator of one window. The window's start is a time, or the number of a value.
type windowAccumulator struct {
	start int64
	value []byte
}

var errAccumulators = errors.New("the stored accumulators of windows are damaged")

// `decode` parses b, which must not be empty. The decoded accumulators point into b.
func (s *storedAccumulators) decode(b []byte) error {
	s.storesValues, s.windows = b[0] != 0, s.windows[:0]
	for b = b[1:]; len(b) > 0; {
		if len(b) < window.NumberBytes {
			return errAccumulators
		}
		e, rest, err := statevalue.NextElement(b[window.NumberBytes:], false)
		if err != nil {
			return errAccumulators
		}
		s.windows, b = append(s.windows, windowAccumulator{int64(binary.LittleEndian.Uint64(b)), e.Value}), rest
	}
	return nil
}

func (s *storedAccumulators) encode(dst []byte) []byte {
	dst = append(dst, 0)
	if s.storesValues {
		dst[len(dst)-1] = 1
	}
	for _, a := range s.windows {
		dst = statevalue.AppendElement(binary.LittleEndian.AppendUint64(dst, uint64(a.start)), a.value)
	}
	return dst
}

// `find` returns the index of the first window that begins at or after the given start, and reports whether that window begins
// exactly there.
func (s *storedAccumulators) find(start int64) (int, bool) {
	return slices.BinarySearchFunc(s.windows, start, func(a windowAccumulator, start int64) int { return cmp.Compare(a.start, start) })
}

// `accept` stores the accumulator that the program has returned for each window. If any accumulator is nil, or if their total size
// is too large, `accept` stores no accumulator, and the key's values are stored instead from then on.
func (s *storedAccumulators) accept(made [][]byte) {
	size := 0
	for _, value := range made {
		s.storesValues, size = s.storesValues || value == nil, size+len(value)
	}
	s.storesValues = s.storesValues || size > keyAccumulatorBytes
	if s.storesValues {
		s.windows = slices.DeleteFunc(s.windows, func(a windowAccumulator) bool { return a.value == nil })
		return
	}
	for i, value := range made {
		s.windows[i].value = value
	}
}
