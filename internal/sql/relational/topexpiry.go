package relational

import (
	"math"
)

// trimAfter is the least number of new rows after which an appending partition is ranked between two steps.
const trimAfter = 16

// trim notes a new row of a window. Now and then it drops the rows after the result, so that most later rows are rejected at once.
func (t *top) trim(r *ranking) error {
	r.added++
	if t.horizon == nil || !t.spec.GetAppends() || r.added < trimAfter+max(r.kept, len(r.rows))+int(min(t.top.GetOffset(), math.MaxInt32)) {
		return nil
	}
	now, err := t.rank(r.key)
	r.worst = now.worst
	r.kept = len(now.rows)
	r.added = 0
	return err
}

// flushPartition emits what has changed in a partition, and drops the partition if it is dead.
func (t *top) flushPartition(before *ranking) error {
	after, err := t.rank(before.key)
	if err != nil {
		return err
	}
	defer t.chain.meter.Restore(t.chain.meter.Used)
	if err := t.chain.meter.Use(2 * (before.size + after.size)); err != nil { // their difference has copies
		return err
	}
	dead := t.horizon.isDead(before.time)
	switch {
	case !t.horizon.isFinal():
		err = t.emitDifference(before.rows, after.rows)
	case dead:
		err = t.emitDifference(nil, after.rows)
	}
	if dead && err == nil {
		return t.drop(before.key, before.time)
	}
	if len(before.rows) == 0 {
		t.horizon.remind(before.key, before.time)
	}
	return err
}

func (t *top) drop(key []byte, at int64) error {
	t.horizon.noteDropped(at)
	return t.stored.drop(key)
}

func (t *top) expire() error {
	if err := t.flush(takeIf(&t.changed, func(r *ranking) bool { return t.horizon.isDead(r.time) })); err != nil {
		return err
	}
	return t.horizon.fire(t.endStored)
}

// endStored ends the partitions of some timers. They have no changes in memory.
func (t *top) endStored(due []Timer, keys []Ref) (err error) {
	t.stored.Expect(keys)
	for i := 0; i < len(due) && err == nil; i++ {
		if t.horizon.final {
			err = t.flushPartition(&ranking{key: due[i].Key, time: due[i].Time})
		} else {
			err = t.drop(due[i].Key, due[i].Time)
		}
	}
	return err
}
