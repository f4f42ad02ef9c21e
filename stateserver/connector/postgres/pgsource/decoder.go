package pgsource

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
)

const (
	// pollWait is the longest that Poll waits for a change. gatherWait is the longest that it waits for further changes.
	pollWait, gatherWait = 100 * time.Millisecond, 10 * time.Millisecond
	// restWait replaces pollWait while a served job is idle.
	restWait = 500 * time.Millisecond
	// batchBytes is the size at which a batch, or the messages for a batch, are complete.
	batchBytes = 1 << 20
)

// An event is one message of the slot about a followed table.
type event struct {
	table *followed
	// `relation` describes the table's columns at the time of the event.
	relation *pglogrepl.RelationMessage
	// `kind` is an insert, an update, a delete or a truncation. `partition` is set if the slot has just named the partition of the row.
	kind      pglogrepl.MessageType
	partition uint32
	// `old` holds the former key, or the former row if wholeOld is set. It is nil if an update has not changed the key.
	old, row tuple
	wholeOld bool
	in       transaction
	xid      xid
	// `count` is the event's number among those of its table in its transaction, from 1.
	count int64
}

// errDiverged means that the slot's transactions are not those that the job has read.
var errDiverged = errors.New("the WAL has changed")

// decoder turns the messages of a stream into events. It skips the events before its starting position.
type decoder struct {
	tables    map[uint32][]*followed
	relations map[uint32]*pglogrepl.RelationMessage
	// `named` is the relation that the preceding message has described, or 0.
	named uint32

	// `at` is the position after the last message.
	at position
	// `expects` is set until the server has repeated the transaction at.Last, which proves that its log is still the same.
	expects bool
	// `current` and `xid` belong to the open transaction, whose commit is 0 if there is none. `counts` counts its events.
	current transaction
	xid     xid
	counts  map[*followed]int64

	// `events` is the result of one `receive`, which ends at `limit` events or when the position has reached `until`.
	events       []event
	bytes, limit int
	until        lsn
	// `partial` is set if a message has arrived that is not a keepalive.
	partial bool
	// If seeksCommits is set, a `receive` ends at a commit once it is half full, or if it has begun inside a transaction.
	seeksCommits, beganInside bool
	// No transaction that commits at `stop` or later is begun, unless that is 0 (P17).
	stop lsn
	// inStream is set within a block of a transaction that is still open.
	inStream bool
	// `rests` is set while nothing is expected.
	rests bool
	// `gathers` may lengthen gatherWait.
	gathers time.Duration
}

// patience implements listener.
func (d *decoder) patience() time.Duration {
	switch {
	case len(d.events) >= d.limit || d.bytes >= batchBytes || d.until != 0 && d.at.Next >= d.until && !d.expects:
		return 0
	case d.hasStopped():
		return 0
	case d.seeksCommits && d.current.Commit == 0 && (d.beganInside || 2*len(d.events) >= d.limit || 2*d.bytes >= batchBytes):
		return 0
	case d.partial:
		return max(gatherWait, d.gathers)
	case d.rests:
		return restWait
	}
	return pollWait
}

// reached implements listener.
func (d *decoder) reached(at lsn) error {
	switch {
	case d.current.Commit != 0:
	case d.expects && at > d.at.Last.Commit:
		return errDiverged
	case d.stop > d.at.Last.Commit:
		d.at.Next = max(d.at.Next, min(at, d.stop))
	default:
		d.at.Next = max(d.at.Next, at)
	}
	return nil
}

// message implements listener.
func (d *decoder) message(data []byte) error {
	if len(data) > 0 {
		if skipped, err := d.skipStreamed(pglogrepl.MessageType(data[0])); skipped || err != nil {
			return err
		}
	}
	m, err := parseMessage(data)
	if err != nil {
		return err
	}
	d.bytes, d.partial = d.bytes+len(data), true
	switch m := m.(type) {
	case *pglogrepl.BeginMessage:
		d.current, d.xid = transaction{lsn(m.FinalLSN), m.CommitTime.UnixMicro()}, xid(m.Xid)
		clear(d.counts)
	case *pglogrepl.CommitMessage:
		d.current = transaction{}
		return d.reached(lsn(m.TransactionEndLSN))
	case *pglogrepl.RelationMessage:
		d.relations[m.RelationID], d.named = m, m.RelationID
	case *pglogrepl.InsertMessage:
		return d.add(m.RelationID, event{kind: m.Type(), row: m.Tuple.Columns})
	case *pglogrepl.UpdateMessage:
		e := event{kind: m.Type(), row: m.NewTuple.Columns, wholeOld: m.OldTupleType == pglogrepl.UpdateMessageTupleTypeOld}
		if m.OldTuple != nil {
			e.old = m.OldTuple.Columns
		}
		return d.add(m.RelationID, e)
	case *pglogrepl.DeleteMessage:
		return d.add(m.RelationID, event{kind: m.Type(), old: m.OldTuple.Columns, wholeOld: m.OldTupleType == pglogrepl.DeleteMessageTupleTypeOld})
	case *pglogrepl.TruncateMessage:
		for _, relation := range m.RelationIDs {
			d.named = 0
			if err := d.add(relation, event{kind: m.Type()}); err != nil {
				return err
			}
		}
	}
	return nil
}

// parseMessage is like pglogrepl.Parse, but also returns an error for the damaged messages on which that function panics.
func parseMessage(data []byte) (_ pglogrepl.Message, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the server has sent a damaged message")
		}
	}()
	return pglogrepl.Parse(slices.Clip(data))
}

// `add` completes an event, and appends it unless the job has had it or does not follow its table.
func (d *decoder) add(relation uint32, e event) error {
	if d.named != relation { // the server describes a partition right after its root
		e.partition = d.named
	}
	d.named = 0
	switch {
	case d.current == d.at.Last:
		d.expects = false
	case d.expects || d.current.Commit < d.at.Next:
		return errDiverged
	default:
		d.at = position{d.current.Commit, d.current}
	}
	if d.current.Commit < d.at.Next {
		return nil
	}
	for _, e.table = range d.tables[relation] {
		if err := d.addCopy(relation, e); err != nil {
			return err
		}
	}
	return nil
}

// addCopy appends an event for one copy of its table.
func (d *decoder) addCopy(relation uint32, e event) error {
	d.counts[e.table]++
	e.relation, e.in, e.xid, e.count = d.relations[relation], d.current, d.xid, d.counts[e.table]
	if e.table.CountOf == e.in.Commit && e.count <= e.table.Count {
		return nil
	}
	misfit := func(t tuple) bool { return t != nil && len(t) != len(e.relation.Columns) }
	if e.relation == nil || misfit(e.old) || misfit(e.row) {
		return fmt.Errorf("the server has sent a change of %s that does not fit its description", e.table.Name)
	}
	d.events = append(d.events, e)
	return nil
}
