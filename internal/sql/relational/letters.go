package relational

import (
	"errors"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// emitRecord emits the row of a source's record. A record that is left out must reach no reader. So if the row can fail after a part of it
// has passed, a dry run of all edges comes first (rule Q114).
func (r *reader) emitRecord(row value.Row) error {
	if !r.chain.options.Skip || !r.fansOut() {
		return r.emit(row, 1)
	}
	for _, e := range r.edges {
		failure, err := e.try(row, 1)
		if failure != nil {
			return r.fail(failure, 1, true)
		}
		if err != nil {
			return err
		}
	}
	return r.emit(row, 1)
}

// putWhole is like putFrom for all steps, but passes nothing on if any part of the row fails.
func (e *edge) putWhole(row value.Row, weight int64) error {
	failure, err := e.try(row, weight)
	e.row = row
	e.expanded = 0
	switch {
	case failure != nil:
		return e.fail(failure, weight)
	case err != nil:
		return err
	}
	return e.putFrom(0, row, weight)
}

// try runs the steps of an edge without passing anything on. It returns the failure of the row, or an error that ends the attempt.
func (e *edge) try(row value.Row, weight int64) (failure, err error) {
	if e.muted {
		return nil, nil
	}
	e.dry = true
	err = e.put(row, weight)
	e.dry = false
	if failed, ok := errors.AsType[*RowError](err); ok {
		return failed.Err, nil
	}
	return nil, err
}

func (e *edge) multiplies() bool {
	return slices.ContainsFunc(e.steps, func(s step) bool { return s == nil })
}

func (r *reader) fansOut() bool {
	return len(r.edges) != 1 || r.edges[0].multiplies()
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
