package fetch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Record batches, format v2: https://kafka.apache.org/documentation/#recordbatch.
const (
	headerBytes = 61
	// overhead is the number of bytes at the start of a batch that batchLength does not count.
	overhead = 12
	// oldBytes is the minimum size of a message in the older formats, not counting the first `overhead` bytes.
	oldBytes = 14
	// Offsets of fields in the header.
	atLength, atLeaderEpoch, atMagic, atCRC, atAttributes  = 8, 12, 16, 17, 21
	atLastDelta, atBaseTimestamp, atMaxTimestamp, atPID    = 23, 27, 35, 43
	atRecords                                              = 57
	codecMask, appendTimeBit, transactionalBit, controlBit = 0x07, 0x08, 0x10, 0x20
)

// errDamaged means that a broker has sent bytes that are not a valid record batch.
var errDamaged = errors.New("damaged record batch")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{errDamaged}, args...)...)
}

// header is the header of a record batch.
type header struct {
	baseOffset, lastOffset      int64
	baseTimestamp, maxTimestamp int64
	producerID                  int64
	leaderEpoch, records        int32
	attributes                  int16
}

func (h *header) codec() kgo.CompressionCodecType {
	return kgo.CompressionCodecType(h.attributes & codecMask)
}
func (h *header) is(bit int16) bool { return h.attributes&bit != 0 }

// sizeOf returns the size of the first batch in raw, and whether that batch is complete. Brokers may truncate the last batch of a
// response at any point.
func sizeOf(raw []byte) (size int, whole bool, err error) {
	if len(raw) <= atMagic { // all formats have the magic byte at the same offset
		return 0, false, nil
	}
	n, least := int32(binary.BigEndian.Uint32(raw[atLength:])), int32(headerBytes-overhead)
	if raw[atMagic] < 2 {
		least = oldBytes
	}
	if n < least {
		return 0, false, damaged("the batch has the invalid length %d", n)
	}
	size = overhead + int(n)
	return size, len(raw) >= size, nil
}

// parse reads the header of a complete batch and verifies its checksum.
func parse(b []byte) (h header, err error) {
	switch magic := b[atMagic]; {
	case magic < 2:
		return h, errOld
	case magic > 2:
		return h, damaged("the batch has the unknown format version %d", magic)
	}
	if crc, want := crc32.Checksum(b[atAttributes:], castagnoli), binary.BigEndian.Uint32(b[atCRC:]); crc != want {
		return h, damaged("the batch has the checksum %08x, expected %08x", crc, want)
	}
	h = header{
		baseOffset:    int64(binary.BigEndian.Uint64(b)),
		leaderEpoch:   int32(binary.BigEndian.Uint32(b[atLeaderEpoch:])),
		attributes:    int16(binary.BigEndian.Uint16(b[atAttributes:])),
		baseTimestamp: int64(binary.BigEndian.Uint64(b[atBaseTimestamp:])),
		maxTimestamp:  int64(binary.BigEndian.Uint64(b[atMaxTimestamp:])),
		producerID:    int64(binary.BigEndian.Uint64(b[atPID:])),
		records:       int32(binary.BigEndian.Uint32(b[atRecords:])),
	}
	h.lastOffset = h.baseOffset + int64(int32(binary.BigEndian.Uint32(b[atLastDelta:])))
	if h.baseOffset < 0 || h.lastOffset < h.baseOffset || h.records < 0 {
		return h, damaged("the batch claims %d records from offset %d to %d", h.records, h.baseOffset, h.lastOffset)
	}
	return h, nil
}

// castagnoli is the CRC table for which package crc32 uses CPU instructions.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)
