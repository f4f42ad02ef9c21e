package fetch

import (
	"bytes"
	"encoding/binary"

	"github.com/pierrec/lz4/v4"
)

// The parts of an LZ4 frame as Kafka's producers write it.
const (
	lz4Magic       = "\x04\x22\x4d\x18"
	lz4HeaderBytes = len(lz4Magic) + 3 // flags, block size and a checksum of both
	// lz4Usual is the version of the format, and the flag for independent blocks. lz4Checksum is the flag for a checksum after the last block.
	lz4Usual, lz4Checksum = 0x60, 0x04
	// lz4Stored marks the size of a block that is not compressed.
	lz4Stored = 1 << 31
)

// unpackLZ4 decompresses a frame straight into `room`. It returns false if the frame is unusual, damaged or too large. It ignores the
// frame's checksums, because that of the batch covers the same bytes.
func unpackLZ4(room, frame []byte) ([]byte, bool) {
	if len(frame) < lz4HeaderBytes || !bytes.HasPrefix(frame, []byte(lz4Magic)) || frame[len(lz4Magic)]&^lz4Checksum != lz4Usual {
		return nil, false
	}
	trailer := 0
	if frame[len(lz4Magic)]&lz4Checksum != 0 {
		trailer = 4
	}
	used := 0
	for rest := frame[lz4HeaderBytes:]; len(rest) >= 4; {
		head := binary.LittleEndian.Uint32(rest)
		rest = rest[4:]
		if head == 0 {
			return room[:used], len(rest) == trailer
		}
		size := int(head &^ lz4Stored)
		if size > len(rest) {
			break
		}
		n, fits := unpackLZ4Block(room[used:], rest[:size], head&lz4Stored != 0)
		if !fits {
			break
		}
		used += n
		rest = rest[size:]
	}
	return nil, false
}

func unpackLZ4Block(room, block []byte, stored bool) (int, bool) {
	if stored {
		return copy(room, block), len(block) <= len(room)
	}
	if len(room) == 0 { // the library's bounds check needs an address
		return 0, false
	}
	n, err := lz4.UncompressBlock(block, room)
	return n, err == nil
}
