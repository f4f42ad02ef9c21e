package relational

import (
	"encoding/binary"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// The first byte of a record between subtasks says what it is. Cuts are aligned, so these records are never stored, but nodes of two
// releases exchange them during an upgrade.
const (
	wireRow byte = iota + 1
	wireCombined
	wireError
	wireReport
	wireStall
	wireCovered
)

func (e *edge) begin(kind byte, number int64) {
	e.record = binary.AppendVarint(append(e.record[:0], kind), number)
}

func (e *edge) send(key []byte) error {
	if err := e.remote(key, e.record); err != nil {
		return err
	}
	return e.from.chain.pace(len(e.record))
}

func (e *edge) sendRow(key []byte, row value.Row, weight int64) error {
	e.begin(wireRow, weight)
	e.record = value.AppendRow(e.record, row)
	return e.send(key)
}

func (e *edge) sendCombined(key []byte, g *group) error {
	if e.remote == nil {
		e.record = g.append(e.record[:0])
		room := &e.from.chain.bytes
		return e.local.add(delta{key: room.clone(key), combined: room.clone(e.record)}, len(e.record))
	}
	e.begin(wireCombined, 0)
	e.record = g.append(e.record)
	return e.send(key)
}

func (e *edge) sendError(text string, weight int64) error {
	if e.remote == nil {
		return e.local.to.addError(e.local.side, text, weight)
	}
	e.begin(wireError, weight)
	e.record = append(e.record, text...)
	return e.send(nil)
}

func (e *edge) sendReport(r report) error {
	if e.remote == nil {
		r.side = e.local.side
		e.local.to.addReport(r)
		return nil
	}
	e.begin(wireReport, int64(r.checkpoint))
	e.record = binary.AppendVarint(e.record, int64(r.source))
	e.record = appendSized(e.record, r.hold)
	e.record = appendSized(e.record, r.position)
	if e.toQueues != nil && r.hold != "" {
		return e.toQueues(nil, e.record)
	}
	return e.send(nil)
}

// Receive takes a record from another subtask, for an input of the chain's head.
func (c *Chain) Receive(input int, key, record []byte) error {
	if len(record) == 0 {
		return errMalformed
	}
	head := c.nodes[0]
	side := int(head.spec.GetInputs()[input].GetSide())
	d := decoder{rest: record[1:]}
	number := d.int()
	if d.err != nil {
		return d.err
	}
	switch record[0] {
	case wireRow:
		row, err := c.decode(d.rest)
		if err != nil {
			return err
		}
		return c.receive(side, key, delta{row: row, weight: number})
	case wireCombined:
		return c.receive(side, key, delta{combined: c.bytes.clone(d.rest)})
	case wireError:
		return head.addError(side, string(d.rest), number)
	case wireStall:
		return head.receiveStall(&d)
	case wireCovered:
		head.limits.covered = min(head.limits.covered, uint64(number))
		return nil
	case wireReport:
		head.addReport(report{checkpoint: uint64(number), side: side, source: int(d.int()), hold: string(d.sized()), position: string(d.sized())})
		return d.err
	}
	return errMalformed
}

func (c *Chain) receive(side int, key []byte, d delta) error {
	if side != c.inbox.side {
		if err := c.inbox.flush(); err != nil {
			return err
		}
		c.inbox.side = side
	}
	if len(key) > 0 {
		d.key = c.bytes.clone(key)
	}
	return c.inbox.add(d, d.row.Size()+len(d.combined))
}
