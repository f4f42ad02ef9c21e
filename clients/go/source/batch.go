package source

import "slices"

// Batch holds records in one buffer, with the position of each key and value. Batches are reused, so that reading does not
// allocate.
type Batch struct {
	data []byte
	rows []Row
	// `headed` lists the ranges of rows that have headers. The headers follow each row's value in `data`, in Kafka's encoding, and
	// are decoded only on demand.
	headed []rowSpan
	// `unreadable` holds the error for each row that AppendUnreadable has added.
	unreadable map[int]error
	file       File
}

// rowSpan is the range of rows [from, to).
type rowSpan struct{ from, to int }

// Row describes a record whose key and value are ranges in a shared buffer.
type Row struct {
	Offset int64
	// TimestampMillis is the record's time in ms since 1970, 0 if it has none.
	TimestampMillis int64
	// KeyFrom and KeyTo bound the key in the buffer, and ValueFrom and ValueTo bound the value. KeyFrom or ValueFrom is [Null] for a
	// null key or value. For [Batch.AppendRecords], the headers start at ValueTo, even if the value is null.
	KeyFrom, KeyTo, ValueFrom, ValueTo int32
	// Split is the index of the record's split in OpenOptions.Splits.
	Split       int32
	LeaderEpoch int32
}

// Null is the start position of a null key or value in a [Row].
const Null = -1

// Entry is a record to be appended to a [Batch].
type Entry struct {
	// Split is the index of the record's split in OpenOptions.Splits.
	Split       int
	Offset      int64
	LeaderEpoch int32
	// TimestampMillis is the record's time in ms since 1970, 0 if it has none.
	TimestampMillis int64
	// Key and Value are copied. A nil slice means null, which differs from empty.
	Key   []byte
	Value []byte
	// Headers are copied, too.
	Headers []Header
}

// Append adds a record. Offsets must increase within each split.
func (b *Batch) Append(e Entry) {
	r := Row{Offset: e.Offset, TimestampMillis: e.TimestampMillis, Split: int32(e.Split), LeaderEpoch: e.LeaderEpoch}
	r.KeyFrom, r.KeyTo = b.put(e.Key)
	r.ValueFrom, r.ValueTo = b.put(e.Value)
	if len(e.Headers) > 0 {
		r.ValueTo = int32(len(b.data))
		b.data = appendHeaders(b.data, e.Headers)
		b.head(len(b.rows), 1)
	}
	b.rows = append(b.rows, r)
}

// AppendDecoded adds record i of another batch, with a new key, value and timestamp, and without headers.
func (b *Batch) AppendDecoded(from *Batch, i int, key, value []byte, timestampMillis int64) {
	b.rows = append(b.rows, from.rows[i])
	r := &b.rows[len(b.rows)-1]
	r.TimestampMillis = timestampMillis
	r.KeyFrom, r.KeyTo = b.put(key)
	r.ValueFrom, r.ValueTo = b.put(value)
}

// `head` records that the n rows starting at index `from` have headers after their values.
func (b *Batch) head(from, n int) {
	if last := len(b.headed) - 1; last >= 0 && b.headed[last].to == from {
		b.headed[last].to += n
		return
	}
	b.headed = append(b.headed, rowSpan{from, from + n})
}

func (b *Batch) put(p []byte) (from, to int32) {
	if p == nil {
		return Null, Null
	}
	from = int32(len(b.data))
	b.data = append(b.data, p...)
	return from, int32(len(b.data))
}

// AppendRecords is like [Batch.AppendRows] for Kafka records. In `data`, each record's headers follow the record's value, encoded
// as in a record batch of format v2.
func (b *Batch) AppendRecords(data []byte, rows []Row) {
	b.head(len(b.rows), len(rows))
	b.AppendRows(data, rows)
}

// AppendRows adds records whose keys and values are ranges in `data`. It copies `rows` and all of `data`. Offsets must increase
// within each split.
func (b *Batch) AppendRows(data []byte, rows []Row) {
	by, n := int32(len(b.data)), len(b.rows)
	b.data = append(b.data, data...)
	b.rows = append(b.rows, rows...)
	if by == 0 {
		return
	}
	added := b.rows[n:]
	for i := range added {
		r := &added[i]
		if r.KeyFrom >= 0 {
			r.KeyFrom, r.KeyTo = r.KeyFrom+by, r.KeyTo+by
		}
		r.ValueTo += by
		if r.ValueFrom >= 0 {
			r.ValueFrom += by
		}
	}
}

// delete removes the records with the given ascending indexes.
func (b *Batch) delete(gone []int) {
	moved := func(i int) (to int, isGone bool) {
		before, isGone := slices.BinarySearch(gone, i)
		return i - before, isGone
	}
	var unreadable map[int]error
	for i, row := range b.rows {
		to, isGone := moved(i)
		if isGone {
			continue
		}
		b.rows[to] = row
		if err := b.unreadable[i]; err != nil {
			if unreadable == nil {
				unreadable = map[int]error{}
			}
			unreadable[to] = err
		}
	}
	b.rows, b.unreadable = b.rows[:len(b.rows)-len(gone)], unreadable
	for i, s := range b.headed {
		b.headed[i].from, _ = moved(s.from)
		b.headed[i].to, _ = moved(s.to)
	}
}

// Len returns the number of records.
func (b *Batch) Len() int { return len(b.rows) }

// Bytes returns the total size of the keys and values, in bytes.
func (b *Batch) Bytes() int { return len(b.data) }

// Reset empties the batch and keeps its memory.
func (b *Batch) Reset() { *b = Batch{data: b.data[:0], rows: b.rows[:0], headed: b.headed[:0]} }

// Key returns the key of record i, or nil if it has none. The bytes are valid until Reset.
func (b *Batch) Key(i int) []byte { return b.cell(b.rows[i].KeyFrom, b.rows[i].KeyTo) }

// Value returns the value of record i, or nil if it is null. The bytes are valid until Reset.
func (b *Batch) Value(i int) []byte { return b.cell(b.rows[i].ValueFrom, b.rows[i].ValueTo) }

func (b *Batch) cell(from, to int32) []byte {
	switch from {
	case Null:
		return nil
	case to:
		return []byte{} // non-nil even if the batch has no data
	}
	return b.data[from:to:to]
}

// Record returns record i, with the topic and partition of the given split. The record's bytes are valid until Reset.
func (b *Batch) Record(i int, of *Split) Record {
	r := &b.rows[i]
	return Record{
		Topic: of.Topic, Partition: of.Partition, Offset: r.Offset, TimestampMillis: r.TimestampMillis,
		Key: b.cell(r.KeyFrom, r.KeyTo), Value: b.cell(r.ValueFrom, r.ValueTo),
		batch: b, row: int32(i),
	}
}

// Split returns the index of the split that record i belongs to.
func (b *Batch) Split(i int) int { return int(b.rows[i].Split) }

// Offset returns the offset of record i.
func (b *Batch) Offset(i int) int64 { return b.rows[i].Offset }

// LeaderEpoch returns the leader epoch of record i, or -1 if it is unknown.
func (b *Batch) LeaderEpoch(i int) int32 { return b.rows[i].LeaderEpoch }

// TimestampMillis returns the timestamp of record i in milliseconds since 1970, or 0 if it has none.
func (b *Batch) TimestampMillis(i int) int64 { return b.rows[i].TimestampMillis }

// Record is one record as a deserializer sees it.
type Record struct {
	Topic     string
	Partition uint32
	row       int32 // in batch
	Offset    int64
	// TimestampMillis is the record's timestamp in ms since 1970, or 0 if the record has none.
	TimestampMillis int64
	// Key and Value are nil if they are null. They are valid until the downstream functions have processed the record; copy any bytes
	// that you keep for longer.
	Key   []byte
	Value []byte

	batch *Batch // the batch that holds the headers, or nil if there are none
}
