package statevalue

import (
	"encoding/binary"
	"fmt"
)

// VersionBytes is the size of the type version that precedes each value of a state with migrations.
const VersionBytes = 4

// AppendVersion adds the version of the type, which comes before the value and after the value's timestamp.
func AppendVersion(dst []byte, version uint32) []byte {
	return binary.LittleEndian.AppendUint32(dst, version)
}

// Version splits the version of the type off the front of a value.
func Version(b []byte) (version uint32, rest []byte, err error) {
	if len(b) < VersionBytes {
		return 0, nil, fmt.Errorf("%w: expected a type version, but only %d bytes are left", ErrMalformed, len(b))
	}
	return binary.LittleEndian.Uint32(b), b[VersionBytes:], nil
}
