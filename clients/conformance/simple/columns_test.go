//go:build full

package simple

import (
	"encoding/binary"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// columnOf has a row for each of some things; nil is null.
func columnOf[T any](all []T, cell func(T) []byte) *simplev1.Column {
	c := &simplev1.Column{}
	for _, x := range all {
		b := cell(x)
		n := int32(len(b))
		if b == nil {
			n = -1
		}
		c.Data, c.Lengths = append(c.Data, b...), append(c.Lengths, n)
	}
	return c
}

// numbersOf has a number for each of some things.
func numbersOf[T any](all []T, number func(T) int64) (out []int64) {
	for _, x := range all {
		out = append(out, number(x))
	}
	return out
}

// cells returns the n rows of a column. Those of one that is absent are null.
func (r *rig) cells(what string, c *simplev1.Column, n int) [][]byte {
	r.t.Helper()
	out := make([][]byte, n)
	if c == nil {
		return out
	}
	if len(c.GetLengths()) != n {
		r.fail("S7", "the column of %s has %d rows, want %d", what, len(c.GetLengths()), n)
	}
	data := append([]byte{}, c.GetData()...)
	for i, length := range c.GetLengths() {
		switch {
		case length < -1 || int(length) > len(data):
			r.fail("S7", "row %d of the column of %s has the length %d, and %d bytes are left", i, what, length, len(data))
		case length >= 0:
			out[i], data = data[:length:length], data[length:]
		}
	}
	if len(data) > 0 {
		r.fail("S7", "the column of %s has %d bytes more than its rows", what, len(data))
	}
	return out
}

func number(n int) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

// list encodes a list, or the keys and values of a map.
func list(elements ...[]byte) (out []byte) {
	for _, e := range elements {
		out = append(binary.LittleEndian.AppendUint32(out, uint32(len(e))), e...)
	}
	return out
}

// elements decodes one.
func (r *rig) elements(b []byte) (out [][]byte) {
	r.t.Helper()
	for len(b) > 0 {
		if len(b) < 4 || int(binary.LittleEndian.Uint32(b)) > len(b)-4 {
			r.fail("S7", "a list ends with %x, which is no element", b)
		}
		end := 4 + binary.LittleEndian.Uint32(b)
		out, b = append(out, b[4:end]), b[end:]
	}
	return out
}

// upTo returns the list of the numbers 1 to n.
func upTo(n int) (out []byte) {
	for i := range n {
		out = append(out, list(number(i+1))...)
	}
	return out
}
