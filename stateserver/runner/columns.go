package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// `cells` reads a validated column row by row. Every row of an absent column is null.
type cells struct {
	data    []byte
	lengths []int32
}

func (c *cells) absent() bool { return c.data == nil }

// sourceLength is the length that stands for the value of the source's record (rule S20).
const sourceLength = -2

// nextIsSource reports whether the next row stands for the value of the source's record.
func (c *cells) nextIsSource() bool { return len(c.lengths) > 0 && c.lengths[0] == sourceLength }

func (c *cells) next() []byte {
	if len(c.lengths) == 0 {
		return nil
	}
	n := c.lengths[0]
	c.lengths = c.lengths[1:]
	if n < 0 {
		return nil
	}
	cell := c.data[:n:n]
	c.data = c.data[n:]
	return cell
}

// checker validates the columns of a message, and keeps the first error.
type checker struct{ err error }

func (c *checker) fail(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf(format, args...)
	}
}

// `numbers` checks that a column of numbers is empty or has one value for each row.
func (c *checker) numbers(name string, has, rows int) {
	if has != 0 && has != rows {
		c.fail("the column %s has %d rows, but must have %d", name, has, rows)
	}
}

// `indexes` checks that all indexes in a column are less than `below`.
func (c *checker) indexes(name string, indexes []uint32, below int) {
	for _, i := range indexes {
		if int(i) >= below {
			c.fail("the column %s has the index %d, but its indexes must be below %d", name, i, below)
			return
		}
	}
}

// `column` checks a column of byte strings. A column without lengths is absent.
func (c *checker) column(name string, column *simplev1.Column, rows int) cells {
	return c.columnFrom(-1, name, column, rows)
}

// columnFrom is like `column`, for a column whose lowest length is `least`.
func (c *checker) columnFrom(least int32, name string, column *simplev1.Column, rows int) cells {
	c.numbers(name, len(column.GetLengths()), rows)
	sum := 0
	for _, n := range column.GetLengths() {
		sum += max(int(n), 0)
		if n < least {
			c.fail("the column %s has the length %d, but lengths must be at least %d", name, n, least)
		}
	}
	switch {
	case sum != len(column.GetData()):
		c.fail("the lengths of the column %s add up to %d, but its data has %d bytes", name, sum, len(column.GetData()))
	case c.err != nil || len(column.GetLengths()) == 0:
	case sum == 0:
		return cells{[]byte{}, column.GetLengths()}
	default:
		return cells{column.GetData(), column.GetLengths()}
	}
	return cells{}
}

// `size` checks that a value has the fixed size of its type. If `bytes` is 0, any size is allowed.
func (c *checker) size(what string, value []byte, bytes int) {
	if bytes != 0 && len(value) != bytes {
		c.fail("%s has %d bytes, but its type needs %d", what, len(value), bytes)
	}
}

// `elements` splits a list or a map into its elements, and checks that the values have the given size.
func (c *checker) elements(list []byte, isMap bool, bytes int) (all [][]byte) {
	for len(list) > 0 && c.err == nil {
		e, rest, err := statevalue.NextElement(list, false)
		if err != nil {
			c.fail("a list or map ends within an element")
			return nil
		}
		all, list = append(all, e.Value), rest
		if !isMap || len(all)%2 == 0 {
			c.size("an element", e.Value, bytes)
		}
	}
	if isMap && len(all)%2 != 0 {
		c.fail("a map has a key without a value")
		return nil
	}
	return all
}

// sortedMap encodes alternating keys and values as a map in the nodes' sorted form. For a duplicate key, the last value wins.
func sortedMap(elements [][]byte) (m []byte) {
	entries := map[string][]byte{}
	for ; len(elements) > 1; elements = elements[2:] {
		entries[string(elements[0])] = elements[1]
	}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		m = statevalue.AppendEntry(m, []byte(key), entries[key])
	}
	return m
}

// nullLength is the length that stands for null in encoded headers.
const nullLength = math.MaxUint32

func appendNullable(dst, element []byte) []byte {
	if element == nil {
		return binary.LittleEndian.AppendUint32(dst, nullLength)
	}
	return statevalue.AppendElement(dst, element)
}

func appendHeaders(dst []byte, headers []source.Header) []byte {
	for _, h := range headers {
		dst = appendNullable(statevalue.AppendElement(dst, []byte(h.Key)), h.Value)
	}
	return dst
}

var errHeaders = errors.New("headers must be a list of alternating names and values")

// eachHeader calls `take` for each header in a list that appendHeaders wrote.
func eachHeader(list []byte, take func(name, value []byte)) error {
	for len(list) > 0 {
		name, rest, err := statevalue.NextElement(list, false)
		if err != nil || len(rest) < 4 {
			return errHeaders
		}
		var value statevalue.Element
		if binary.LittleEndian.Uint32(rest) == nullLength {
			list = rest[4:]
		} else if value, list, err = statevalue.NextElement(rest, false); err != nil {
			return errHeaders
		}
		take(name.Value, value.Value)
	}
	return nil
}
