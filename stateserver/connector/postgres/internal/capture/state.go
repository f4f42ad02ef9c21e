package capture

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// The first byte of a state element says whether a `state` or the shapes of the tables follow, as JSON.
const tagState, tagShapes = 'P', 'S'

// state is the part of a checkpoint that changes with the records.
type state struct {
	History history  `json:"history"`
	Slot    string   `json:"slot"`
	At      position `json:"at"`
	// Epoch counts how often the source has started over at a new position. Positions of different epochs may belong to different logs.
	Epoch int `json:"epoch"`
	// Offset counts the records. See also `markQuiet`.
	Offset int64 `json:"offset"`
	// Seen is the end of the newest snapshot whose values have been emitted.
	Seen LSN `json:"seen"`
	// Fetched has one byte of the hash of each key whose values a SQL job has fetched. Until Seen, those values may be wrong,
	// because another row may have had the key by then.
	Fetched []byte `json:"fetched,omitempty"`
	// Publication is the version of the publication.
	Publication string `json:"publication"`
	// Selection is nil in a state of release 0.3.0.
	Selection *selection `json:"selection,omitempty"`
	// Tables is indexed by the names that the job gives the tables.
	Tables map[string]*Progress `json:"tables"`
	// Recomputed has the positions of a separate source's recomputed views.
	Recomputed map[string]string `json:"recomputed,omitempty"`
}

// history identifies the log that positions refer to.
type history struct {
	System   string `json:"system"`
	Timeline int32  `json:"timeline"`
	Database uint32 `json:"database"`
}

// position says where the slot's changes continue.
type position struct {
	// Next is where the commits begin that have not been passed completely.
	Next LSN `json:"next"`
	// Last is the newest transaction with a change, or where the source began if there is none. It equals Next while that transaction
	// is passed only in part.
	Last transaction `json:"last"`
}

// A transaction is identified by the place and the time of its commit.
type transaction struct {
	Commit LSN   `json:"commit"`
	Micros int64 `json:"micros"`
}

// Progress is the state of one table.
type Progress struct {
	// Since is where the source began to follow the table, or where a gap was last accepted. No earlier change stops the job.
	Since LSN `json:"since"`
	// Count is how many changes of the table have been passed in the transaction that commits at CountOf.
	Count   int64 `json:"count"`
	CountOf LSN   `json:"count_of"`
	// Unfilled is set if rows downstream lack a column, and the reading that fills it has not begun.
	Unfilled bool `json:"unfilled,omitempty"`
	// Spoiled says why a SQL job must read the table again. Uncleared is set until the Clear before that reading has been emitted.
	Spoiled   string `json:"spoiled,omitempty"`
	Uncleared bool   `json:"uncleared,omitempty"`
	// Reading is nil once the table has been read.
	Reading *Reading `json:"reading,omitempty"`
}

// Reading is the progress of a table's first reading. A key holds the texts of its columns, and is nil before the first row.
type Reading struct {
	// Again is set if earlier rows of the table may be downstream.
	Again bool `json:"again,omitempty"`
	// Fills is set if all rows are downstream, and only lack a column. Again is then set too.
	Fills bool `json:"fills,omitempty"`
	// The rows up to the key Done were read before the position. Those after it and up to the key Last were read with Snapshot, whose
	// end the position has not passed yet. If Whole is set, that snapshot has read all the remaining rows.
	Done     []string  `json:"done"`
	Last     []string  `json:"last"`
	Whole    bool      `json:"whole,omitempty"`
	Snapshot *Snapshot `json:"snapshot,omitempty"`
	Rows     int64     `json:"rows"`
	// End is the key at which the reading stops, or nil. Rows after it come as changes. NewEnd is set while Snapshot is the
	// snapshot in which End was the last key.
	End    []string `json:"end,omitempty"`
	NewEnd bool     `json:"new_end,omitempty"`
	// Fingerprint stands for all rows in the snapshot of a bounded source. It is empty for other sources, and in a state of release 0.6.0.
	Fingerprint string `json:"fingerprint,omitempty"`
}

func element(tag byte, v any) []byte {
	text, _ := json.Marshal(v) // all its fields have JSON
	return append([]byte{tag}, text...)
}

// State implements [source.StatefulReader].
func (r *Reader) State() [][]byte {
	if r.encodedShapes == nil {
		r.encodedShapes = element(tagShapes, r.shapes)
	}
	return [][]byte{element(tagState, r.Stored), r.encodedShapes}
}

// setShape records the shape of a table.
func (r *Reader) setShape(name string, s *Shape) {
	r.shapes[name] = s
	r.encodedShapes = nil
}

func (r *Reader) stateSize() int { return len(slices.Concat(r.State()...)) }

// checkStateSize returns an error if the shapes do not fit into a checkpoint.
func (r *Reader) checkStateSize() error {
	if r.Options.StateBytes > 0 && r.stateSize() > r.Options.StateBytes {
		r.forgetRegions()
	}
	if size := r.stateSize(); r.Options.StateBytes > 0 && size > r.Options.StateBytes {
		return fmt.Errorf("%w: the columns and partitions of its tables take %d bytes, and at most %d are allowed; use another state backend than memory, or several sources",
			source.ErrStateTooLarge, size, r.Options.StateBytes)
	}
	return nil
}

func (r *Reader) restore(elements [][]byte) error {
	for _, e := range elements {
		var to any
		switch {
		case len(e) > 0 && e[0] == tagState:
			to = &r.Stored
		case len(e) > 0 && e[0] == tagShapes:
			to = &r.shapes
		}
		if to == nil || json.Unmarshal(e[1:], to) != nil {
			return errors.New("the state belongs to another kind of source; give this source a new uid")
		}
	}
	return nil
}

// Commit implements [source.Committer]. A new version that has had no record is on trial, and the job may still go back to the state
// from before the takeover. So only a checkpoint whose offset has moved confirms the slot.
func (r *Reader) Commit(elements [][]byte) {
	var s state
	if len(elements) > 0 && json.Unmarshal(elements[0][1:], &s) == nil && s.Offset > r.Options.Splits[0].StartOffset {
		r.committed.Store(&commit{s.Epoch, s.At.Next, s.Offset})
	}
}

// commit is the position in the newest completed checkpoint.
type commit struct {
	epoch  int
	next   LSN
	offset int64
}

// quietBytes is how much log the slot may retain for the trial of a new version.
const quietBytes = 16 << 20

// markQuiet moves the offset once without a record, if the tables are quiet and the log grows. That ends a trial, and lets the slot
// advance.
func (r *Reader) markQuiet() {
	if r.Stored.Offset == r.Options.Splits[0].StartOffset && r.Stored.At.Next > r.firstConfirmed+quietBytes {
		r.Stored.Offset++
	}
}

// inside reports whether a transaction has been passed only in part.
func (p position) inside() bool { return p.Last.Micros != 0 && p.Next <= p.Last.Commit }

// ForgetTables drops the position of a source that has no tables left. Its slot may be gone by the time that it gets a new table.
func (r *Reader) ForgetTables() {
	if !r.IsNew() {
		r.Stored = state{Offset: r.Stored.Offset, Epoch: r.Stored.Epoch + 1, Recomputed: r.Stored.Recomputed}
		r.Tables = nil
		r.encodedShapes = nil
		clear(r.shapes)
	}
}
