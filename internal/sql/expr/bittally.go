package expr

import (
	"encoding/binary"
	"math/bits"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// bitRule reports whether the result has a bit that is set in `ones` of `count` values.
type bitRule func(ones, count int64) bool

var bitRules = map[string]bitRule{
	"bit_and": func(ones, count int64) bool { return ones == count },
	"bit_or":  func(ones, _ int64) bool { return ones > 0 },
	"bit_xor": func(ones, _ int64) bool { return ones%2 != 0 },
}

// The positions of the counts of a bitTally. They are stored.
const (
	allValues      = 0
	negativeValues = 1
	firstBit       = 2
)

// bitTally counts the values that have each bit, less the negative values. For small values of either sign, the counts of the high bits
// are therefore zero, and are left out.
type bitTally struct {
	rule   bitRule
	counts []int64
}

func (b *bitTally) add(position int, weight int64) {
	for len(b.counts) <= position {
		b.counts = append(b.counts, 0)
	}
	b.counts[position] += weight
}

func (b *bitTally) count(position int) int64 {
	if position >= len(b.counts) {
		return 0
	}
	return b.counts[position]
}

func (b *bitTally) Add(v value.Value, weight int64) {
	b.add(allValues, weight)
	n := v.Int()
	if n < 0 {
		b.add(negativeValues, weight)
		n = ^n
		weight = -weight
	}
	for ; n != 0; n &= n - 1 {
		b.add(firstBit+bits.TrailingZeros64(uint64(n)), weight)
	}
}

func (b *bitTally) Result() (value.Value, error) {
	if b.count(allValues) == 0 {
		return null, nil
	}
	var result int64
	for bit := range 64 {
		if b.rule(b.count(negativeValues)+b.count(firstBit+bit), b.count(allValues)) {
			result |= 1 << bit
		}
	}
	return value.Int(result), nil
}

// Append writes the counts as varints, up to the last one that is not zero.
func (b *bitTally) Append(dst []byte) []byte {
	end := len(dst)
	for _, count := range b.counts {
		dst = binary.AppendVarint(dst, count)
		if count != 0 {
			end = len(dst)
		}
	}
	return dst[:end]
}

func (b *bitTally) Merge(encoded []byte) error {
	for position := 0; len(encoded) > 0; position++ {
		count, size := binary.Varint(encoded)
		if size <= 0 || position >= firstBit+64 {
			return errDamagedAccumulator
		}
		b.add(position, count)
		encoded = encoded[size:]
	}
	return nil
}
