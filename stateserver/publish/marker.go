package publish

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
)

// markerFormat is the only one there is.
const markerFormat = 1

// maxMetadata is what brokers take (offset.metadata.max.bytes), where nobody has changed
// it.
const maxMetadata = 4096

// marker is the offset that the group of a sink has committed: which unit is the newest
// in the topics.
type marker struct {
	n    uint64
	prev uint64
	// hash of the sequence up to the unit; nil where it was not known.
	hash   []byte
	closed bool
}

func markerOf(u Unit) marker { return marker{n: u.ID, prev: u.Prev, hash: u.SequenceHash[:]} }

// markerText is the metadata of the offset.
type markerText struct {
	Format int    `json:"format"`
	Sink   string `json:"sink"`
	N      uint64 `json:"n"`
	Prev   uint64 `json:"prev,omitempty"`
	Hash   string `json:"hash,omitempty"`
	Closed bool   `json:"closed,omitempty"`
}

func (m marker) text(sink string) string {
	t := markerText{Format: markerFormat, Sink: sink, N: m.n, Prev: m.prev, Hash: hex.EncodeToString(m.hash), Closed: m.closed}
	raw, err := json.Marshal(t)
	if err != nil {
		panic(err) // numbers and strings
	}
	return string(raw)
}

// parseMarker reads what the group of a sink has committed. An error says what is wrong
// with it, and that it is of somebody else or of another version.
func parseMarker(sink string, offset int64, metadata string) (marker, error) {
	if len(metadata) > maxMetadata {
		return marker{}, fmt.Errorf("its metadata has %d bytes", len(metadata))
	}
	var t markerText
	if err := json.Unmarshal([]byte(metadata), &t); err != nil {
		return marker{}, fmt.Errorf("its metadata %.100q is not a marker", metadata)
	}
	switch {
	case t.Format != markerFormat:
		return marker{}, fmt.Errorf("its format is %d, but this version reads %d", t.Format, markerFormat)
	case t.Sink != sink:
		return marker{}, fmt.Errorf("it belongs to the sink %.200q", t.Sink)
	case offset < 0 || uint64(offset) != t.N:
		return marker{}, fmt.Errorf("the offset is %d, but the metadata says %d", offset, t.N)
	}
	hash, err := hex.DecodeString(t.Hash)
	if err != nil || len(hash) != 0 && len(hash) != 32 {
		return marker{}, fmt.Errorf("its hash %.100q is invalid", t.Hash)
	}
	if len(hash) == 0 {
		hash = nil
	}
	return marker{n: t.N, prev: t.Prev, hash: hash, closed: t.Closed}, nil
}
