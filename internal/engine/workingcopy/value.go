package workingcopy

import (
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/statevalue"
)

// `begin` returns the change to which the next operation is added. If the current change is sealed, `begin` moves that change aside
// first.
func (e Entry) begin() *change {
	s, d := e.table.store, e.detail()
	switch {
	case e.gen == 0:
		e.enlist()
	case e.gen <= s.sealedGen:
		sealed := d.pending
		old := e.moveAside()
		old.value, old.cost, old.change = nil, d.cost, &sealed
		d.pending, d.cost = change{}, 0
		e.enlist()
	}
	return &d.pending
}

// Apply applies an operation to the entry of a value or a list. The entry may still be waiting for its Get. The operand is copied.
func (e Entry) Apply(op statevalue.Op, operand []byte) error {
	d, r := e.detail(), e.table.rules
	if d.known && op == statevalue.OpDelete && !e.found {
		return nil
	}
	if op != statevalue.OpPut && op != statevalue.OpDelete && op != r.Op {
		return fmt.Errorf("the state does not support the operation %d", op)
	}
	if _, err := r.State.CheckOperand(op, operand); err != nil {
		return err
	}
	c := e.begin()
	if j := e.table.store.journal; j != nil {
		j.noteOp(e, op)
	}
	if d.divided && (op == statevalue.OpPut || op == statevalue.OpDelete) {
		// The operation replaces all parts.
		d.divided, d.known, d.value, e.found = false, true, nil, false
		*c = change{op: statevalue.OpDelete}
	}
	if d.known && r.State.Kind == statevalue.List && r.State.TTLMs == 0 {
		e.applyToList(c, op, operand)
		e.settle()
		return nil
	}
	if d.known {
		if e.over() {
			// The host may still have the expired value when the operation arrives.
			c.add(r.State, statevalue.OpDelete, nil)
		}
		if err := e.combine(op, operand); err != nil {
			return err
		}
	}
	c.add(r.State, op, operand)
	e.settle()
	return nil
}

// `over` reports whether the single value of a known entry has expired.
func (e Entry) over() bool {
	t := e.table.rules.State
	if t.Kind != statevalue.Value || t.TTLMs == 0 || !e.found {
		return false
	}
	at, _, err := statevalue.Time(e.valueBytes())
	return err == nil && e.table.ttl().Expired(at)
}

// `combine` applies an operation to a known value.
func (e Entry) combine(op statevalue.Op, operand []byte) (err error) {
	t, d := e.table, e.detail()
	ttl := t.ttl()
	if op == statevalue.OpAppend && e.found && !statevalue.HeadExpired(d.value, ttl) {
		d.value, err = statevalue.StampList(d.value, operand, ttl)
		return err
	}
	s := t.store
	s.scratch, e.found, err = t.rules.State.Combine(s.scratch[:0], op, d.value, e.found, operand, ttl.NowMs)
	if err != nil {
		return err
	}
	d.value = append(d.value[:0], s.scratch...)
	if !e.found {
		d.value = nil
	}
	return nil
}

// Read returns the value of a known entry, without its timestamp, in a table with a TTL or blind operations. The value is valid
// until the entry's next change. An expired value is removed, and a live value may be refreshed.
func (e Entry) Read() (value []byte, found bool, err error) {
	if !e.found {
		return nil, false, nil
	}
	r, d := e.table.rules, e.detail()
	if r.State.TTLMs == 0 {
		return d.value, true, nil
	}
	if e.over() {
		value = slices.Clone(d.value[statevalue.TimeBytes:])
		return value, r.ReturnExpired, e.Apply(statevalue.OpDelete, nil)
	}
	at, value, err := statevalue.Time(d.value)
	if err == nil && r.RefreshOnRead && at != e.table.store.Now() {
		err = e.Apply(statevalue.OpPut, value)
		value = d.value[statevalue.TimeBytes:]
	}
	return value, true, err
}

// Elements calls f with each element of a known list, without copying. f must not change the entry. A list that has expired completely is
// removed, and a read may refresh the TTL.
func (e Entry) Elements(f func(element []byte) error) error {
	if !e.found {
		return nil
	}
	r, ttl := e.table.rules, e.table.ttl()
	var live []byte
	over, kept, refreshes := 0, 0, r.RefreshOnRead && ttl.Ms > 0
	for list := e.valueBytes(); len(list) > 0; {
		el, rest, err := statevalue.NextElement(list, ttl.Ms > 0)
		if err != nil {
			return err
		}
		list = rest
		expired := ttl.Expired(el.TimeMs)
		if expired {
			over++
		}
		if !expired || r.ReturnExpired {
			if err := f(el.Value); err != nil {
				return err
			}
			kept++
			if refreshes {
				live = statevalue.AppendElement(live, el.Value)
			}
		}
	}
	switch {
	case kept == 0 && over > 0:
		return e.Apply(statevalue.OpDelete, nil)
	case refreshes && over == 0:
		return e.Apply(statevalue.OpPut, live)
	}
	return nil
}

// StoredBytes returns the size of a known value with its timestamps. For a value that is not known, StoredBytes counts only what
// this process has added.
func (e Entry) StoredBytes() int {
	switch d := e.detail(); {
	case !d.known:
		return d.pending.size()
	case e.table.rules.State.Kind == statevalue.Map:
		return d.size
	}
	return len(e.valueBytes())
}

// dividedAnswer is the value of ValueSection.found for a divided list or map.
const dividedAnswer = 2

// `fill` sets an entry to the host's value, with the later local changes applied.
func (e Entry) fill(value []byte, answer byte) error {
	d, found := e.detail(), answer == 1
	changes := []*change{&d.pending}
	if e.aside != 0 {
		changes = []*change{e.table.asides.at(e.aside).change, &d.pending}
	}
	if answer == dividedAnswer && !slices.ContainsFunc(changes, (*change).replaces) {
		e.divide(changes)
		return nil
	}
	e.loading, d.known, d.divided = false, true, false
	if found {
		if err := e.table.rules.State.CheckStored(value); err != nil {
			return fmt.Errorf("%w: %w", ErrMalformed, err)
		}
	}
	var err error
	if e.table.rules.State.Kind == statevalue.Map {
		err = e.fillMap(value, changes)
	} else {
		d.value, e.found = append(d.value[:0], value...), found
		for _, c := range changes {
			if c.op != 0 && err == nil {
				err = e.combine(c.op, c.operand)
			}
		}
	}
	e.settle()
	return err
}
