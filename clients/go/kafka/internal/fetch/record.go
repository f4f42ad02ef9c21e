package fetch

import (
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// records holds the uncompressed records of one batch.
type records struct {
	header
	data []byte
	at   int   // offset in data of the next record
	left int32 // how many there are
}

// `take` decodes up to len(rows) records, and stops after the record that takes the total size past `room` bytes. It returns the
// number of decoded records whose offsets are in [from, to). The offsets are in increasing order. Keys and values are ranges in
// data[begin:r.at].
func (r *records) take(rows []source.Row, room int, from, to int64) (n, begin int, err error) {
	begin = r.at
	data, at, left := r.data, r.at, r.left
	last := uint64(r.lastOffset - r.baseOffset)
	for n < len(rows) && left > 0 && (at-begin < room || n == 0) {
		row := &rows[n]
		// Until the record is known to be wanted, the record's row holds the offset and timestamp relative to the batch.
		at = next(data, at, begin, row)
		if at == 0 || uint64(row.Offset) > last {
			return 0, begin, damaged("%d records before offset %d are missing from the batch", r.left, r.lastOffset+1)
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

// `next` decodes the record at the given index, and returns the index of the next record, or 0 if the record is damaged. The ranges
// of keys and values are relative to the parameter `begin`. Nearly all varints have one byte. Decoding one-byte varints inline
// avoids a call, which makes reading a third faster.
func next(data []byte, at, begin int, row *source.Row) int {
	length, at := varint(data, at)
	if at == 0 || length < 1 || length > int64(len(data)-at) {
		return 0
	}
	end := at + int(length)
	in := data[:end] // no field may extend beyond the record's end
	at++             // skip the attributes, which are unused
	if isShort(in, at) {
		row.TimestampMillis, at = zigzag(uint64(in[at])), at+1
	} else if row.TimestampMillis, at = varint(in, at); at == 0 {
		return 0
	}
	if row.Offset, at = varint(in, at); at == 0 { // the offset delta takes more than one byte after the 64th record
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
	// The headers follow the value. They are decoded only on demand.
	row.ValueFrom, row.ValueTo, _ = place(n, at, begin)
	return end
}

// `place` returns the range of the n bytes at index `at`, relative to `begin`. It also returns the index after those bytes. A
// negative n means null, which takes no bytes.
func place(n int64, at, begin int) (from, to int32, end int) {
	if n < 0 {
		return source.Null, int32(at - begin), at
	}
	end = at + int(n)
	return int32(at - begin), int32(end - begin), end
}

func isShort(b []byte, at int) bool { return uint(at) < uint(len(b)) && b[at] < 0x80 }

// zigzag decodes a number whose sign is in the lowest bit.
func zigzag(x uint64) int64 { return int64(x>>1) ^ -int64(x&1) }

// varint reads a number, and returns the index after it. That index is 0 if there is no valid number.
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
