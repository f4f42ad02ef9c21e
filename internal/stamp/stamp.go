// Package stamp defines the stamp that identifies a provisional result of a window or a join, so that the result can be withdrawn
// later (docs/internals/protocol.md, 16.6).
package stamp

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
)

// Origin identifies the producer of a result: an operator, a key, and a window or the values of a join.
type Origin [16]byte

// Place distinguishes origins that have the same key. It holds the start and the end of a window, or the times and numbers of
// joined values.
type Place [4]int64

// OriginOf returns the origin for an operator, an encoded key and a place.
func OriginOf(uid string, key []byte, place Place) Origin {
	b := make([]byte, 0, 128)
	b = append(b, uid...)
	b = append(b, 0)
	for _, n := range place {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	sum := sha256.Sum256(append(b, key...))
	return Origin(sum[:len(Origin{})])
}

// Stamp marks a provisional result, and the values that stateless functions derive from that result.
type Stamp struct {
	Origin Origin
	// Version increases with each result of the origin.
	Version uint64
	// Requested is set for early results and for results within the allowed lateness. Append-only sinks accept such results
	// immediately.
	Requested bool
	// Withdrawal is set if the record carries no value and instead withdraws all of the origin's results up to Version.
	Withdrawal bool
}

const (
	size = len(Origin{}) + 8 + 1

	requestedFlag  = 1
	withdrawalFlag = 2
)

// Append appends the encoded stamp.
func (s *Stamp) Append(dst []byte) []byte {
	var flags byte
	if s.Requested {
		flags |= requestedFlag
	}
	if s.Withdrawal {
		flags |= withdrawalFlag
	}
	dst = append(dst, s.Origin[:]...)
	dst = binary.BigEndian.AppendUint64(dst, s.Version)
	return append(dst, flags)
}

// ErrMalformed is returned for bytes that are too short for a stamp.
var ErrMalformed = errors.New("the stamp of a provisional result is malformed")

// Parse decodes a stamp at the start of b.
func Parse(b []byte) (Stamp, error) {
	if len(b) < size {
		return Stamp{}, ErrMalformed
	}
	flags := b[size-1]
	return Stamp{
		Origin:     Origin(b[:len(Origin{})]),
		Version:    binary.BigEndian.Uint64(b[len(Origin{}):]),
		Requested:  flags&requestedFlag != 0,
		Withdrawal: flags&withdrawalFlag != 0,
	}, nil
}

// Header names the header that carries a [Row] to an upsert sink.
const Header = "__holdfast.stamp"

// Row is the stamp of a record for an upsert sink.
type Row struct {
	Stamp
	// Time is the timestamp of the result. The result is final once the data time of the sink's subtasks has reached FinalAt.
	Time, FinalAt int64
}

// Append appends the row's encoding, which is the value of [Header].
func (r *Row) Append(dst []byte) []byte {
	dst = r.Stamp.Append(dst)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Time))
	return binary.BigEndian.AppendUint64(dst, uint64(r.FinalAt))
}

// ParseRow decodes the value of [Header].
func ParseRow(b []byte) (Row, error) {
	s, err := Parse(b)
	if err != nil || len(b) < size+16 {
		return Row{}, ErrMalformed
	}
	return Row{s, int64(binary.BigEndian.Uint64(b[size:])), int64(binary.BigEndian.Uint64(b[size+8:]))}, nil
}
