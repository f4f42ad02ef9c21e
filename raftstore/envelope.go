package raftstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// MaxPayload bounds the payload of one command, in bytes. Larger ones would delay heartbeats, so large data is sent in numbered parts or
// through the storage.
const MaxPayload = 256 << 10

// MaxRarePayload bounds the payload of a rare command, such as a restore, which is allowed to delay heartbeats by one write.
const MaxRarePayload = 4 << 20

// The envelope around a command in the log:
//
//	byte  0     format version, 1
//	bytes 1-4   command type, big endian, not zero
//	bytes 5-8   CRC32C of bytes 0-4 and the payload, big endian
//	bytes 9-    payload
const (
	envelopeVersion = 1
	envelopeHeader  = 9
)

// castagnoli is the CRC32C table, which current processors compute in hardware.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// encodeEnvelope returns the log entry of a command. Errors: ErrInvalidCommand,
// ErrCommandTooLarge.
func encodeEnvelope(cmdType uint32, payload []byte) ([]byte, error) {
	if cmdType == 0 {
		return nil, ErrInvalidCommand
	}
	if len(payload) > MaxRarePayload {
		return nil, fmt.Errorf("%w: a command of type %d has %d bytes, but at most %d are allowed", ErrCommandTooLarge, cmdType, len(payload), MaxRarePayload)
	}
	buf := make([]byte, envelopeHeader+len(payload))
	buf[0] = envelopeVersion
	binary.BigEndian.PutUint32(buf[1:5], cmdType)
	copy(buf[envelopeHeader:], payload)
	binary.BigEndian.PutUint32(buf[5:9], envelopeSum(buf))
	return buf, nil
}

// decodeEnvelope validates a log entry and returns its command. The payload shares memory with `data`. Errors: ErrBadCommand.
func decodeEnvelope(data []byte) (cmdType uint32, payload []byte, err error) {
	if len(data) < envelopeHeader {
		return 0, nil, fmt.Errorf("%w: %d bytes are too few for the header", ErrBadCommand, len(data))
	}
	if data[0] != envelopeVersion {
		return 0, nil, fmt.Errorf("%w: format version %d, this build knows %d", ErrBadCommand, data[0], envelopeVersion)
	}
	if got, want := envelopeSum(data), binary.BigEndian.Uint32(data[5:9]); got != want {
		return 0, nil, fmt.Errorf("%w: the checksum is %08x, but the entry says %08x", ErrBadCommand, got, want)
	}
	cmdType = binary.BigEndian.Uint32(data[1:5])
	if cmdType == 0 || len(data)-envelopeHeader > MaxRarePayload {
		return 0, nil, fmt.Errorf("%w: an entry of type %d cannot have %d bytes", ErrBadCommand, cmdType, len(data)-envelopeHeader)
	}
	return cmdType, data[envelopeHeader:], nil
}

// envelopeSum returns the checksum of an envelope, skipping the four bytes that store the checksum.
func envelopeSum(data []byte) uint32 {
	sum := crc32.Update(0, castagnoli, data[:5])
	return crc32.Update(sum, castagnoli, data[envelopeHeader:])
}
