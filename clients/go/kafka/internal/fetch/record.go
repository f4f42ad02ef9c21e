package fetch

import (
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// records are those of one batch, uncompressed.
type records struct {
	header
	data []byte
	at   int   // where the next one begins
	left int32 // how many there are
}

// take decodes at most len(rows) records and one more than fit into room bytes. It returns how
// many of them are at from or behind it and in front of to; their offsets rise. Keys and values
// are places in data[begin:r.at].
func (r *records) take(rows []source.Row, room int, from, to int64) (n, begin int, err error) {
	begin = r.at
	data, at, left := r.data, r.at, r.left
	last := uint64(r.lastOffset - r.baseOffset)
	for n < len(rows) && left > 0 && (at-begin < room || n == 0) {
		row := &rows[n]
		// Until they are known to be wanted, the row has the differences to the batch.
		at = next(data, at, begin, row)
		if at == 0 || uint64(row.Offset) > last {
			return 0, begin, damaged("%d records in front of offset %d are not there", r.left, r.lastOffset+1)
		}
		left--
		row.Offset += r.baseOffset
		if row.Offset >= to {
			left = 0
			break
		}
		if row.Offset < from { // a batch is sent whole
			if n == 0 {
				begin = at
			}
			continue
		}
		from = row.Offset + 1
		row.TimestampMillis += r.baseTimestamp
		if r.is(appendTimeBit) {
			row.TimestampMillis = r.maxTimestamp
		}
		row.TimestampMillis = max(row.TimestampMillis, 0) // -1 is none
		row.LeaderEpoch = r.leaderEpoch
		n++
	}
	r.at, r.left = at, left
	return n, begin, nil
}

// next decodes the record at a place, and returns where the next one begins, 0 if it is damaged.
// Keys and values are places behind begin. Nearly all numbers have one byte; asked for here they
// cost no call, which makes reading faster by a third.
func next(data []byte, at, begin int, row *source.Row) int {
	length, at := varint(data, at)
	if at == 0 || length < 1 || length > int64(len(data)-at) {
		return 0
	}
	end := at + int(length)
	in := data[:end] // nothing of a record is behind its end
	at++             // its attributes are not used
	if isShort(in, at) {
		row.TimestampMillis, at = zigzag(uint64(in[at])), at+1
	} else if row.TimestampMillis, at = varint(in, at); at == 0 {
		return 0
	}
	if row.Offset, at = varint(in, at); at == 0 { // long behind the 64th record
		return 0
	}
	var n int64
	if isShort(in, at) {
		n, at = zigzag(uint64(in[at])), at+1
	} else if n, at = varint(in, at); at == 0 {
		return 0
	}
	if n > int64(len(in)-at) {
		return 0
	}
	row.KeyFrom, row.KeyTo, at = place(n, at, begin)
	if isShort(in, at) {
		n, at = zigzag(uint64(in[at])), at+1
	} else if n, at = varint(in, at); at == 0 {
		return 0
	}
	if n > int64(len(in)-at) {
		return 0
	}
	// Headers are after the value. They are decoded if somebody asks for them.
	row.ValueFrom, row.ValueTo, _ = place(n, at, begin)
	return end
}

// place returns where n bytes at a place are behind begin, and where they end. Less than 0 is a null, which ends where it is.
func place(n int64, at, begin int) (from, to int32, end int) {
	if n < 0 {
		return source.Null, int32(at - begin), at
	}
	end = at + int(n)
	return int32(at - begin), int32(end - begin), end
}

func isShort(b []byte, at int) bool { return uint(at) < uint(len(b)) && b[at] < 0x80 }

// zigzag has the sign in its lowest bit.
func zigzag(x uint64) int64 { return int64(x>>1) ^ -int64(x&1) }

// varint reads a number, and where the next thing begins, 0 if there is none.
func varint(b []byte, at int) (int64, int) {
	var x uint64
	for shift := 0; at < len(b) && shift < 64; shift += 7 {
		c := b[at]
		at++
		x |= uint64(c&0x7f) << shift
		if c < 0x80 {
			return zigzag(x), at
		}
	}
	return 0, 0
}
