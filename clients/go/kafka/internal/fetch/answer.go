package fetch

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answer is one partition's part of a Fetch response: record batches, or an error.
type answer struct {
	p       *partition
	err     error
	bytes   int    // what it holds in memory
	since   int    // the value of Reader.released when the answer arrived
	raw     []byte // complete batches that have not been started
	records records
	aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction // by first offset
	// `open` is the set of producers that have an aborted transaction in progress at the current position in the log.
	open map[int64]struct{}
}

// inOrder sorts aborted transactions by their first offset. Brokers sort the transactions by last offset, or not at all.
func inOrder(aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction) []kmsg.FetchResponseTopicPartitionAbortedTransaction {
	slices.SortFunc(aborted, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return aborted
}

// wholeBatches trims a broker's data to complete batches. It also returns the offset after those batches and the leader epoch of
// the last batch, or -1 for both if no batch is complete. Damaged data is left for nextBatch to report, because nextBatch knows the
// preceding records. nextBatch also reports a truncated first batch, although no broker has sent one since KIP-74.
func wholeBatches(raw []byte) (whole []byte, next int64, epoch int32) {
	next, epoch = -1, -1
	for at := 0; ; {
		size, all, err := sizeOf(raw[at:])
		if err != nil || !all {
			if err == nil && at > 0 {
				raw = raw[:at]
			}
			return raw, next, epoch
		}
		b := raw[at : at+size]
		if b[atMagic] < 2 {
			next = int64(binary.BigEndian.Uint64(b)) + 1
			epoch = -1
		} else {
			next = int64(binary.BigEndian.Uint64(b)) + int64(int32(binary.BigEndian.Uint32(b[atLastDelta:]))) + 1
			epoch = int32(binary.BigEndian.Uint32(b[atLeaderEpoch:]))
		}
		at += size
	}
}

// nextBatch loads the records of the answer's next batch, which may be empty. The result `more` is false if no batch is left.
func (a *answer) nextBatch(u *unpacker, readCommitted bool) (more bool, err error) {
	if len(a.raw) == 0 {
		return false, nil
	}
	size, whole, err := sizeOf(a.raw)
	if err == nil && !whole {
		err = damaged("expected a record batch, got only %d bytes", len(a.raw))
	}
	if err != nil {
		return false, err
	}
	b := a.raw[:size]
	a.raw = a.raw[size:]
	h, err := parse(b)
	if err != nil {
		return false, err
	}
	a.records, a.p.timestamp = records{header: h}, h.maxTimestamp
	if readCommitted && a.skips(&h, b) || h.is(controlBit) {
		return true, nil
	}
	data := b[headerBytes:]
	if codec := h.codec(); codec != 0 {
		if data, err = u.unpack(data, codec); err != nil {
			return false, err
		}
	}
	a.records.data, a.records.left = data, h.records
	return true, nil
}

// `skips` reports whether a batch belongs to an aborted transaction. An aborted transaction of a producer begins at its first
// offset and ends at the next control batch of that producer.
func (a *answer) skips(h *header, b []byte) bool {
	for len(a.aborted) > 0 && a.aborted[0].FirstOffset <= h.lastOffset {
		if a.open == nil {
			a.open = map[int64]struct{}{}
		}
		a.open[a.aborted[0].ProducerID] = struct{}{}
		a.aborted = a.aborted[1:]
	}
	_, aborted := a.open[h.producerID]
	if h.is(controlBit) {
		if isAbort(b) {
			delete(a.open, h.producerID)
		}
		return true
	}
	return aborted && h.is(transactionalBit)
}

// isAbort reports whether a control record is an abort marker. The record's key holds a version and a type, and type 0 means abort.
func isAbort(b []byte) bool {
	data := b[headerBytes:]
	_, at := varint(data, 0)   // length
	_, at = varint(data, at+1) // the timestamp, after the attributes
	_, at = varint(data, at)   // offset
	n, at := varint(data, at)
	return n >= 4 && at > 0 && at+4 <= len(data) && binary.BigEndian.Uint16(data[at+2:]) == 0
}
