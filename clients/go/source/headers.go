package source

import (
	"encoding/binary"
	"slices"
)

// Header is a name and a value that a producer has attached to a record.
type Header struct {
	Key string
	// Value is nil if the header's value is null.
	Value []byte
}

// Headers returns the record's headers in order; several may have the same key. Each call decodes the headers again. The header
// values remain valid for as long as the record's Value does.
func (r Record) Headers() []Header {
	var all []Header
	for d := r.headers(); d.next(); {
		all = append(all, Header{string(d.key), d.value})
	}
	return all
}

// MayHaveHeaders is a cheap test that is true for each record with headers, and for some others.
func (b *Batch) MayHaveHeaders(i int) bool {
	end := int(b.rows[i].ValueTo)
	return len(b.headed) > 0 && uint(end) < uint(len(b.data)) && b.data[end] != 0 // there is a count, and it is not 0
}

// Headers returns the headers of record i, like [Record.Headers].
func (b *Batch) Headers(i int) []Header {
	if !b.MayHaveHeaders(i) {
		return nil
	}
	return Record{batch: b, row: int32(i)}.Headers()
}

// Header returns the value of the last header with the given key, like Kafka's lastHeader. It returns nil if there is no such
// header or the header's value is null. The bytes remain valid for as long as the record's Value does.
func (r Record) Header(key string) (value []byte) {
	for d := r.headers(); d.next(); {
		if string(d.key) == key {
			value = d.value
		}
	}
	return value
}

// DeleteByHeader calls del for the headers with the given key, and removes a header's record if del returns true. del gets the
// index of the record's split and the header's value.
func (b *Batch) DeleteByHeader(key string, del func(split int, value []byte) bool) {
	var gone []int
	for _, s := range b.headed {
		for i, row := range b.rows[s.from:s.to] {
			if int(row.ValueTo) == len(b.data) || b.data[row.ValueTo] == 0 { // it has no headers
				continue
			}
			d := headerDecoder{data: b.data[row.ValueTo:]}
			for d.left = d.number(); d.next(); {
				if string(d.key) == key && del(int(row.Split), d.value) {
					gone = append(gone, s.from+i)
					break
				}
			}
		}
	}
	if len(gone) > 0 {
		b.delete(gone)
	}
}

func (r *Record) headers() headerDecoder {
	b := r.batch
	if b == nil || !slices.ContainsFunc(b.headed, func(s rowSpan) bool { return int(r.row) >= s.from && int(r.row) < s.to }) {
		return headerDecoder{}
	}
	d := headerDecoder{data: b.data[b.rows[r.row].ValueTo:]}
	d.left = d.number()
	return d
}

// headerDecoder reads headers in Kafka's encoding: a count, followed by a length-prefixed key and value for each header.
type headerDecoder struct {
	data       []byte
	left       int64
	key, value []byte
}

// next advances to the next header. It returns false after the last header, and also if the data is damaged.
func (d *headerDecoder) next() bool {
	if d.left <= 0 {
		return false
	}
	d.left--
	d.key, d.value = d.bytes(), d.bytes()
	return d.data != nil
}

func (d *headerDecoder) number() int64 {
	n, size := binary.Varint(d.data)
	if size <= 0 {
		d.data = nil
		return 0
	}
	d.data = d.data[size:]
	return n
}

func (d *headerDecoder) bytes() []byte {
	n := d.number()
	switch {
	case n < 0:
		return nil
	case n > int64(len(d.data)):
		d.data = nil
		return nil
	}
	b := d.data[:n:n]
	d.data = d.data[n:]
	return b
}

func appendHeaders(dst []byte, headers []Header) []byte {
	dst = binary.AppendVarint(dst, int64(len(headers)))
	for _, h := range headers {
		dst = binary.AppendVarint(dst, int64(len(h.Key)))
		dst = append(dst, h.Key...)
		if h.Value == nil {
			dst = binary.AppendVarint(dst, -1)
			continue
		}
		dst = binary.AppendVarint(dst, int64(len(h.Value)))
		dst = append(dst, h.Value...)
	}
	return dst
}
