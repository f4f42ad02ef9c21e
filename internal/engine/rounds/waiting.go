package rounds

import (
	"math"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// mostReleased is the maximum number of records of one key that are released into one call.
const mostReleased = 1024

// `released` holds formerly waiting records of one input that no timer blocks any more. Like timers, these records can be the
// causes of a round.
type released struct {
	records []*chain.WaitingRecord
	rows    []Row
	// `places` holds the time, the key and the key group of each record.
	places []workingcopy.Timer
}

// dueTimers holds the timers of one FireSome, grouped by the call that each timer needs.
type dueTimers struct {
	// `plain` holds the timers whose keys have no waiting records, and beforeRecords holds the other timers. `earliest` is the time
	// of the first waiting record. The timers in beforeRecords see a watermark below that time.
	plain, beforeRecords []workingcopy.Timer
	earliest             int64
	released             [2]released
}

// fire is slot.Timed.FireSome.
func (c *remoteFunction) fire(timers []workingcopy.Timer, domain slot.Domain) error {
	if c.op.Waiting == nil || len(timers) == 0 {
		isRelease := func(timer workingcopy.Timer) bool { return chain.IsRelease(timer, domain) } // a timer that is left over from a dropped state
		return c.callTimers(slices.DeleteFunc(timers, isRelease), domain)
	}
	due, err := c.sortTimers(timers, domain)
	if err != nil {
		return err
	}
	if err := c.callTimers(due.plain, domain); err != nil {
		return err
	}
	defer func() { c.ceiling = math.MaxInt64 }()
	if n := len(due.beforeRecords); n > 0 {
		c.ceiling = due.earliest - 1
		if domain == slot.EventTime {
			c.ceiling = max(c.ceiling, due.beforeRecords[n-1].Time())
		}
		if err := c.callTimers(due.beforeRecords, domain); err != nil {
			return err
		}
	}
	for argument := range due.released {
		if err := c.release(argument, &due.released[argument]); err != nil {
			return err
		}
	}
	return nil
}

// sortTimers groups due timers by the call that each timer needs. sortTimers also removes the event timers from the waiting state,
// and takes out the records that release timers set free. These changes are not undone if the function fails.
func (c *remoteFunction) sortTimers(timers []workingcopy.Timer, domain slot.Domain) (*dueTimers, error) {
	defer func() { c.op.Current, c.task.Firing = nil, nil }()
	entries, err := c.op.Time.LookUpAll(timers)
	if err != nil {
		return nil, err
	}
	if err := c.task.fetch(entries, true); err != nil {
		return nil, err
	}
	due := &dueTimers{earliest: math.MaxInt64}
	for i, timer := range timers {
		c.op.Time.UseKeyOf(&timers[i])
		if chain.IsRelease(timer, domain) {
			if err := c.takeReleased(timer, due); err != nil {
				return nil, err
			}
			continue
		}
		if domain == slot.EventTime {
			if err := c.op.Waiting.RemoveTimer(timer.Time(), chain.FiringOf(timer, domain).Timer.Name); err != nil {
				return nil, err
			}
		}
		if first, found := c.op.Waiting.Earliest(); found {
			due.beforeRecords, due.earliest = append(due.beforeRecords, timer), min(due.earliest, first)
		} else {
			due.plain = append(due.plain, timer)
		}
	}
	return due, nil
}

// takeReleased takes the current key's records that no timer blocks any more. It stops at the first record for a different input.
func (c *remoteFunction) takeReleased(timer workingcopy.Timer, due *dueTimers) error {
	argument := chain.AnyArgument
	for range c.releasedAtOnce {
		r, err := c.op.Waiting.Take(argument)
		if err != nil {
			return err
		}
		if r == nil {
			break
		}
		row, err := Rows{}.Deserialize(r.Value)
		if err != nil {
			return err
		}
		argument = r.Argument
		to := &due.released[argument]
		to.records, to.rows = append(to.records, r), append(to.rows, row)
		to.places = append(to.places, c.op.Runtime.NewTimer(timer.Group, r.Time, row.Key, ""))
		if len(to.rows) >= queueRows {
			break
		}
	}
	return c.op.Waiting.Wake()
}

// `release` passes formerly waiting records to the function.
func (c *remoteFunction) release(argument int, r *released) error {
	if len(r.rows) == 0 {
		return nil
	}
	first := r.records[0]
	for _, record := range r.records {
		if record.Time < first.Time {
			first = record
		}
	}
	c.ceiling, c.released, c.op.Time.Released, c.postponed = first.Time-1, r.records, first, false
	defer func() { c.released, c.op.Time.Released = nil, nil }()
	name := func(i int, e *slot.RecordError) *slot.RecordError {
		return r.records[i].Name(c.op, r.rows[i].Key, chain.TypedValue("json", r.rows[i].Value), e)
	}
	err := c.task.fireAs(r.places, name, func(from, to int) (int, error) {
		var in input
		for i, size := from, 0; i < to && size < queueBytes; i++ {
			in.add(r.rows[i], i, r.records[i].Time, r.records[i].Label())
			size += rowBytes(&r.rows[i])
		}
		c.batch.Kind, c.batch.Argument, c.batch.Keyed = Records, argument, true
		return from + len(in.rows), c.callAll(in)
	})
	// Adapt how many records are released at once. Reading and sending a record is wasted work if the program postpones the record.
	if c.postponed {
		c.releasedAtOnce = max(c.releasedAtOnce/2, 1)
	} else {
		c.releasedAtOnce = min(c.releasedAtOnce+1+c.releasedAtOnce/8, mostReleased)
	}
	return err
}

// holdBlocked stores the rows of the batch that must wait for a timer, and returns the others. The result `held` is false if no row
// had to be stored.
func (c *remoteFunction) holdBlocked(in input) (others input, held bool, err error) {
	b := &c.batch
	for i := range b.Rows {
		c.enter(i)
		c.keys.use(int(b.KeyIndexes[i]))
		var blocked bool
		if c.released != nil {
			blocked, err = c.op.Waiting.BlocksAgain(c.released[c.causes[i]])
		} else {
			blocked, err = c.op.Waiting.Blocks(b.Times[i])
		}
		if blocked {
			err = c.hold(i)
		}
		switch {
		case err != nil:
			return others, false, c.task.blame(err)
		case blocked && !held:
			others, held = in.copyOfFirst(i), true
		case !blocked && held:
			others.add(in.rows[i], in.causes[i], in.times[i], in.labels.at(i))
		}
	}
	return others, held, nil
}

// `hold` stores the given row of the batch, which must be the current row.
func (c *remoteFunction) hold(row int) error {
	b := &c.batch
	if c.released != nil {
		return c.op.Waiting.Hold(*c.released[c.causes[row]])
	}
	value, err := Rows{}.Serialize(nil, b.Rows[row])
	if err != nil {
		return err
	}
	return c.op.Waiting.Hold(chain.WaitingRecord{Time: b.Times[row], Argument: b.Argument, Revision: c.task.Label().IsRevision(), Value: value})
}

// Postpone implements Effects.
func (c *remoteFunction) Postpone(row int) error {
	c.postponed = true
	c.enter(row)
	c.keys.use(int(c.batch.KeyIndexes[row]))
	return c.task.blame(c.hold(row))
}

// mayPostpone reports whether each row of the batch could wait.
func (c *remoteFunction) mayPostpone() bool {
	b := &c.batch
	return c.op.Waiting != nil && b.Kind == Records && b.Keyed && !c.op.Runtime.StrictTime()
}
