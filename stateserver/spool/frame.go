package spool

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MaxFrame limits the payload of a frame. No message of a stream is larger.
const MaxFrame = 4 << 20

// headerBytes is the size of the header: the payload's length and CRC-32C, little endian.
const headerBytes = 8

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendFrame encodes b as a frame and appends it to `to`.
func AppendFrame(to []byte, b *holdfastv1.OutputBatch) ([]byte, error) {
	begin := len(to)
	to = append(to, make([]byte, headerBytes)...)
	to, err := proto.MarshalOptions{}.MarshalAppend(to, b)
	if err != nil {
		return to[:begin], fmt.Errorf("marshal a batch of output: %w", err)
	}
	payload := to[begin+headerBytes:]
	if len(payload) > MaxFrame {
		return to[:begin], fmt.Errorf("a batch of output has %d bytes, but at most %d are allowed", len(payload), MaxFrame)
	}
	binary.LittleEndian.PutUint32(to[begin:], uint32(len(payload)))
	binary.LittleEndian.PutUint32(to[begin+4:], crc32.Checksum(payload, castagnoli))
	return to, nil
}
