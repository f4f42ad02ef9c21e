package parquet

import (
	"bytes"
	"math"

	"github.com/parquet-go/parquet-go/format"
)

// maxBound is the maximum length of a value in a chunk's statistics. If any value is longer, the footer gets no least and greatest
// value for that chunk.
const maxBound = 256

// `bounds` holds the least and greatest values of a chunk. Readers use these bounds to skip row groups.
type bounds struct {
	least, greatest []byte // nil before the first value
	unusable        bool   // a value is NaN or too long
}

func (c *columnWriter) isFloat() bool {
	return c.physical == format.Float || c.physical == format.Double
}

func (c *columnWriter) less(a, b []byte) bool {
	switch {
	case c.physical == format.Int32 || c.physical == format.Int64:
		return integer(a) < integer(b)
	case c.isFloat():
		return float(a) < float(b)
	case c.signed && a[0] != b[0]:
		return int8(a[0]) < int8(b[0])
	}
	return bytes.Compare(a, b) < 0
}

func (c *columnWriter) widenBounds(plain input) {
	b := c.bounds
	for len(plain) > 0 && !b.unusable {
		v := plain.take(c.size)
		if c.size == 0 {
			v = plain.prefixed()
		}
		switch {
		case len(v) > maxBound || c.isFloat() && math.IsNaN(float(v)):
			b = bounds{unusable: true}
		case b.least == nil:
			b.least, b.greatest = v, v
		case c.less(b.greatest, v):
			b.greatest = v
		case c.less(v, b.least):
			b.least = v
		}
	}
	c.bounds = bounds{bytes.Clone(b.least), bytes.Clone(b.greatest), b.unusable}
}

func (c *columnWriter) statistics() format.Statistics {
	b := c.bounds
	if c.isFloat() && b.least != nil { // the format wants -0 as the least value and +0 as the greatest
		if float(b.least) == 0 {
			b.least[c.size-1] = 0x80
		}
		if float(b.greatest) == 0 {
			b.greatest[c.size-1] = 0
		}
	}
	return format.Statistics{NullCount: c.nulls, MinValue: b.least, MaxValue: b.greatest}
}
