package relational

import (
	"bytes"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// asOfJoin joins each event, on the left, with the latest version of its key, on the right (rule Q93). It collects the changes of each
// key until the step, so an event that is final by then never reaches the state. Stored fields begin with their time.
type asOfJoin struct {
	pairs
	asOf    *planv1.AsOf
	horizon *horizon
	stored  [2]*bag
	byKey   map[string]*asOfChanges
	changed []*asOfChanges
	size    int
}

// asOfChanges has the new rows of each side for one key, in their order.
type asOfChanges struct {
	key  []byte
	rows [2][]timedChange
}

type timedChange struct {
	time, weight int64
	row          []byte
}

// changeOverhead is the memory of a timedChange in a growing slice.
const changeOverhead = 64

func newAsOfJoin(n *node) (j *asOfJoin, err error) {
	j = &asOfJoin{asOf: n.spec.GetAsOf(), horizon: n.horizons[0], byKey: map[string]*asOfChanges{}}
	n.chain.track(&j.size)
	for side, name := range []string{leftState, rightState} {
		if j.stored[side], err = n.bag(name); err != nil {
			return nil, err
		}
	}
	j.pairs, err = newPairs(n, false)
	return j, err
}

// onHorizon converts a time that may be infinite for the horizon.
func onHorizon(at int64) int64 { return timeOf(value.Int(at)) }

func (j *asOfJoin) process(side int, deltas []delta) error {
	for _, d := range deltas {
		if err := j.add(side, d); err != nil {
			return err
		}
	}
	if !j.chain.exceeds(j.size) {
		return nil
	}
	return j.flush()
}

func (j *asOfJoin) add(side int, d delta) error {
	at := d.row[len(j.sides[side].GetKeys())]
	switch {
	case d.key == nil || at.IsNull():
		return j.emitUnmatched(side, d.row, d.weight)
	case !j.horizon.isPast(timeOf(at)):
	case !j.spec.GetAppends():
		j.horizon.countLate(timeOf(at), d.weight)
		return nil
	case side == right:
		j.horizon.countPartlyUsed(timeOf(at), d.weight)
	}
	c := j.byKey[string(d.key)]
	if c == nil {
		c = &asOfChanges{key: bytes.Clone(d.key)}
		j.byKey[frozen(c.key)] = c
		j.changed = append(j.changed, c)
		j.size += groupOverhead
	}
	row := j.chain.encode(d.row)
	c.rows[side] = append(c.rows[side], timedChange{at.Int(), d.weight, row})
	j.size += changeOverhead + len(d.key) + 2*len(row) // the slab also has the row as it arrived
	return nil
}

// expire waits for the step, because each computation reads the versions of a key.
func (*asOfJoin) expire() error { return nil }

func (j *asOfJoin) step(uint64) error {
	if err := j.flush(); err != nil {
		return err
	}
	return j.horizon.fire(func(_ []Timer, keys []Ref) error {
		slices.SortFunc(keys, func(a, b Ref) int { return bytes.Compare(a.Key, b.Key) })
		var due []*asOfChanges
		for _, r := range slices.CompactFunc(keys, func(a, b Ref) bool { return bytes.Equal(a.Key, b.Key) }) {
			due = append(due, &asOfChanges{key: r.Key})
		}
		return j.settleAll(due)
	})
}

func (j *asOfJoin) flush() error {
	changed := j.changed
	j.changed = nil
	j.size = 0
	clear(j.byKey)
	return j.settleAll(changed)
}

func (j *asOfJoin) settleAll(all []*asOfChanges) (err error) {
	for part := range slices.Chunk(all, batchRows) {
		keys := make([]Ref, len(part))
		for i, c := range part {
			keys[i].Key = c.key
		}
		j.stored[left].Expect(keys)
		for i := 0; i < len(part) && err == nil; i++ {
			if i == 0 || len(part[i-1].rows[right]) > manyRows {
				j.stored[right].Expect(keys[i:])
			}
			if i > 0 && len(part[i-1].rows[left]) > manyRows {
				j.stored[left].Expect(keys[i:])
			}
			err = j.settle(part[i])
		}
	}
	return err
}

// settle applies the changes of a key, and drops the rows that the horizon has ended.
func (j *asOfJoin) settle(c *asOfChanges) error {
	defer j.chain.meter.Restore(j.chain.meter.Used)
	through, revises, err := j.reach(c)
	var before versions
	if revises && err == nil {
		before, err = j.loadVersions(c.key, through)
	}
	if err == nil {
		err = j.store(right, c.key, c.rows[right])
	}
	if err != nil {
		return err
	}
	after, err := j.loadVersions(c.key, through)
	if revises && err == nil {
		err = j.revise(c.key, before, after)
	}
	if err == nil {
		err = j.endEvents(c.key, after)
	}
	if err == nil {
		err = j.addEvents(c, after)
	}
	if err != nil {
		return err
	}
	return j.dropVersions(c.key, after)
}

// reach returns the time up to which the changes of a key need its versions, and whether they may change rows that were emitted.
func (j *asOfJoin) reach(c *asOfChanges) (through int64, revises bool, err error) {
	through = beforeAll
	if h := j.horizon; h != nil {
		through = max(h.reached, h.dropped)
	}
	for _, e := range c.rows[left] {
		through = max(through, e.time)
	}
	if len(c.rows[right]) == 0 || j.horizon.isFinal() {
		return through, false, nil
	}
	earliest := c.rows[right][0].time
	for _, v := range c.rows[right] {
		earliest = min(earliest, v.time)
	}
	err = j.stored[left].Scan(c.key, func(field, _ []byte) (bool, error) {
		through = max(through, fieldTime(field))
		revises = fieldTime(field) >= earliest
		return true, j.chain.pace(0)
	})
	return through, revises, err
}

// revise replaces the rows of the stored events that have another version now.
func (j *asOfJoin) revise(key []byte, before, after versions) error {
	return j.stored[left].scan(key, func(e entry) (bool, error) {
		old, now := before.at(fieldTime(e.field)), after.at(fieldTime(e.field))
		if bytes.Equal(old, now) {
			return true, j.chain.pace(len(e.row))
		}
		if err := j.emitJoined(e.row, now, e.count); err != nil {
			return false, err
		}
		return true, j.emitJoined(e.row, old, -e.count)
	})
}

// endEvents drops the stored events that are final.
func (j *asOfJoin) endEvents(key []byte, all versions) error {
	h := j.horizon
	if h == nil {
		return nil
	}
	return j.stored[left].scan(key, func(e entry) (bool, error) {
		at := fieldTime(e.field)
		if !h.isDead(onHorizon(at)) {
			h.remind(key, onHorizon(at))
			return false, nil
		}
		j.stored[left].remove(key, e)
		j.noteEnded(at)
		if !h.final {
			return true, j.chain.pace(len(e.row))
		}
		return true, j.emitJoined(e.row, all.at(at), e.count)
	})
}

// noteEnded notes that a row is gone. A future event that a drain has emitted makes no version late.
func (j *asOfJoin) noteEnded(at int64) {
	if !j.horizon.isFuture(onHorizon(at)) {
		j.horizon.noteDropped(onHorizon(at))
	}
}

// addEvents emits the new events of a key, unless they have to be final first, and stores those that are not final.
func (j *asOfJoin) addEvents(c *asOfChanges, all versions) error {
	h, open, earliest := j.horizon, c.rows[left][:0], never
	for _, e := range c.rows[left] {
		at, version := onHorizon(e.time), all.at(e.time)
		switch {
		case version == nil && all.isTrimmed():
			h.countLate(at, e.weight)
			continue
		case h.isDead(at):
			j.noteEnded(at)
		default:
			open = append(open, e)
			earliest = min(earliest, at)
			h.noteStored(at)
			if h.isFinal() {
				continue
			}
		}
		if err := j.emitJoined(e.row, version, e.weight); err != nil {
			return err
		}
	}
	if len(open) > 0 {
		h.remind(c.key, earliest)
	}
	return j.store(left, c.key, open)
}

// manyRows is the number of new rows of a key above which their fields are fetched together.
const manyRows = 16

func (j *asOfJoin) store(side int, key []byte, rows []timedChange) (err error) {
	replaces := side == right && j.spec.GetAppends()
	fields := make([]Ref, len(rows))
	for i, r := range rows {
		fields[i] = Ref{key, j.chain.timedEntry(r.time, r.row, 0).field}
		if replaces {
			fields[i].Field = fields[i].Field[:timeBytes]
		}
	}
	if len(rows) > manyRows {
		j.stored[side].Expect(fields)
	}
	for i := 0; i < len(rows) && err == nil; i++ {
		e := entry{field: fields[i].Field, row: rows[i].row, count: rows[i].weight}
		if replaces {
			err = j.replaceVersion(key, e)
		} else {
			_, err = j.stored[side].add(key, e)
		}
		if err == nil {
			err = j.chain.pace(len(e.row))
		}
	}
	return err
}

// emitJoined emits an event with a version, or with nulls if the version is nil.
func (j *asOfJoin) emitJoined(event, version []byte, weight int64) error {
	j.chain.noteTexts(len(event) + len(version))
	joined, rest := j.padded(left, nil)
	_, err := value.DecodeRow(joined[:0], frozen(event))
	if err == nil {
		_, err = value.DecodeRow(rest[:0], frozen(version))
	}
	if err == nil {
		err = j.chain.pace(len(event) + len(version))
	}
	if err != nil {
		return err
	}
	return j.emit(joined, weight)
}
