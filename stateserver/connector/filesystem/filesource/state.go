package filesource

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// The first byte of a state element says what follows: entries for finished files, or a cursor as JSON.
const tagFinished, tagCursor = 'F', 'C'

// cursor records how far an unfinished file has been read.
type cursor struct {
	ID      fileID `json:"id,string"`
	URL     string `json:"url"`
	Version string `json:"version"`
	// Position is opaque and defined by the format. Bytes is the number of the file's bytes that are already included in the offset
	// of the file's split.
	Position []byte `json:"position"`
	Bytes    int64  `json:"bytes"`
}

// The type `finished` records a file that has been read completely.
type finished struct {
	// `version` is a hash of the file's version. It is used only to detect and report that a finished file has changed.
	version uint16
	// missingSince is the day on which the file disappeared from listings, in days since 1970, or 0.
	missingSince uint16
}

// entryBytes is the stored size of the entry for a finished file, including the file's id.
const entryBytes = 12

// finishedFiles holds the finished files of a reader.
type finishedFiles struct {
	byID map[fileID]finished
	// `encoded` is nil if it must be rebuilt. Checkpoints share the slice's bytes, so the only change allowed is appending.
	encoded []byte
}

func (s *finishedFiles) set(id fileID, f finished) {
	old, known := s.byID[id]
	s.byID[id] = f
	switch {
	case known && old != f:
		s.encoded = nil
	case !known && s.encoded != nil:
		s.encoded = appendEntry(s.encoded, id, f)
	}
}

func (s *finishedFiles) forget(id fileID) {
	delete(s.byID, id)
	s.encoded = nil
}

func (s *finishedFiles) encode() []byte {
	if s.encoded == nil {
		s.encoded = []byte{tagFinished}
		for _, id := range slices.Sorted(maps.Keys(s.byID)) {
			s.encoded = appendEntry(s.encoded, id, s.byID[id])
		}
	}
	return s.encoded
}

func appendEntry(dst []byte, id fileID, f finished) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(id))
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, f.version), f.missingSince)
}

// State implements source.StatefulReader.
func (r *reader) State() [][]byte {
	elements := [][]byte{r.finished.encode()}
	for _, c := range r.cursors {
		text, _ := json.Marshal(c) // all its fields have JSON
		elements = append(elements, append([]byte{tagCursor}, text...))
	}
	return elements
}

// `restore` picks the files of this reader's splits out of the state of all readers.
func (r *reader) restore(elements [][]byte) error {
	r.finished.byID, r.cursors = map[fileID]finished{}, map[fileID]*cursor{}
	for _, e := range elements {
		var c cursor
		switch {
		case len(e)%entryBytes == 1 && e[0] == tagFinished:
			for entry := range slices.Chunk(e[1:], entryBytes) {
				if id := fileID(binary.BigEndian.Uint64(entry)); r.splitOf(id) >= 0 {
					r.finished.set(id, finished{binary.BigEndian.Uint16(entry[8:]), binary.BigEndian.Uint16(entry[10:])})
				}
			}
		case len(e) == 0 || e[0] != tagCursor || json.Unmarshal(e[1:], &c) != nil:
			return errors.New("the state belongs to another kind of source; give this source a new uid")
		case r.splitOf(c.ID) >= 0:
			r.cursors[c.ID] = &c
		}
	}
	return nil
}
