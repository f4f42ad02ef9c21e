package slot

import "encoding/binary"

// Forwarding says in which form a source's records go to other subtasks.
type Forwarding struct {
	Keys bool
	// Listed means that each value goes in a list after its headers (docs/internals/simple-mode.md, S18).
	Listed bool
}

// lengthBytes is the size of the length before each element of a list.
const lengthBytes = 4

// PutFollowing is a cheaper PutRow for the records of a source from index `from` on. The last row that was put must be record from-1.
// PutFollowing takes records of the same split that are readable, have a value and no headers, and fit into the batch. It never sends
// the batch, and returns the index of the first record that it has not taken.
func (o *SinkOutput) PutFollowing(run *Run, from, to int, form Forwarding) int {
	b, c, records := &o.batch, &o.batch.columns, run.batch
	if o.holds || b.records() == 0 || len(c.RecordOffsets) != b.records() || len(c.Partitions) > 0 || records.HasUnreadable() {
		return from
	}
	split, firstOffset := records.Split(run.from+from-1), c.Origins[b.origins.at].Offset
	i, end := run.from+from, run.from+to
	for ; i < end && records.Split(i) == split && !records.MayHaveHeaders(i); i++ {
		var key []byte
		if form.Keys {
			key = records.Key(i)
		}
		value := records.Value(i)
		size := recordOverhead + len(key) + len(value)
		if form.Listed {
			size += lengthBytes
		}
		if value == nil || b.bytes+size >= o.room {
			break
		}
		b.bytes += size
		length := cell(value)
		if form.Listed {
			c.Values = binary.LittleEndian.AppendUint32(c.Values, uint32(len(value)))
			length += lengthBytes
		}
		c.Values = append(c.Values, value...)
		c.ValueLengths = append(c.ValueLengths, length)
		c.KeyLengths = append(c.KeyLengths, cell(key))
		if len(key) > 0 {
			c.Keys = append(c.Keys, key...)
		}
		c.TimestampsMs = append(c.TimestampsMs, records.TimestampMillis(i))
		c.RecordOffsets = append(c.RecordOffsets, records.Offset(i)-firstOffset)
	}
	for len(c.RecordOrigins) > 0 && len(c.RecordOrigins) < b.records() {
		c.RecordOrigins = append(c.RecordOrigins, b.origins.at)
	}
	return i - run.from
}
