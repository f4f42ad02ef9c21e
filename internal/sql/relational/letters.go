package relational

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// emitRecord emits the row of a source's record. A record that becomes a dead letter must reach no reader, or its replay would count twice.
// So if the row can fail after a part of it has passed, a dry run of all edges comes first (rule Q114).
func (r *reader) emitRecord(row value.Row) error {
	if r.chain.options.DeadLetter == nil || !r.fansOut() {
		return r.emit(row, 1)
	}
	for _, e := range r.edges {
		e.dry = true
		err := e.put(row, 1)
		e.dry = false
		if failed, ok := errors.AsType[*RowError](err); ok {
			return r.fail(failed.Err, 1, true)
		}
		if err != nil {
			return err
		}
	}
	return r.emit(row, 1)
}

func (r *reader) fansOut() bool {
	return len(r.edges) != 1 || slices.ContainsFunc(r.edges[0].steps, func(s step) bool { return s == nil })
}

// leaveOut counts the copies of a row that has failed, and writes their dead letters. `row` is nil unless the operator was about to emit it.
func (n *node) leaveOut(row value.Row, cause error, copies int64) error {
	n.skipped += uint64(copies)
	err := n.chain.host.Skipped(n.index, cause)
	for write := n.chain.options.DeadLetter; write != nil && copies > 0 && err == nil; copies-- {
		if err = write(n.index, withoutUnread(row), cause); err == nil {
			err = n.chain.pace(row.Size())
		}
	}
	return err
}
