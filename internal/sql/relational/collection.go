package relational

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// collection is the accumulator of string_agg and its kin. It keeps the changes since the last step, and the operator computes its
// result from the stored elements (rule Q19).
type collection struct {
	changes []expr.Copies
	value   value.Value
	err     error
	// `size` is the memory of the elements at the last computation.
	size int
}

// Add implements expr.Accumulator. It copies the element, because a slice of a slab would keep far more alive than is counted.
func (c *collection) Add(v value.Value, weight int64) {
	c.changes = append(c.changes, expr.Copies{Element: v.Clone().Text(), Count: weight})
}

// Result implements expr.Accumulator.
func (c *collection) Result() (value.Value, error) { return c.value, c.err }

// Append implements expr.Accumulator.
func (c *collection) Append(dst []byte) []byte { return dst }

// Merge implements expr.Accumulator.
func (c *collection) Merge([]byte) error { return nil }

// noteElements adds the elements of a batch to the changes of call i.
func (a *aggregate) noteElements(i int, deltas []delta) {
	for _, d := range deltas {
		if v := d.row[a.groups.calls[i].GetColumn()]; d.weight != 0 && !v.IsNull() {
			a.groups.byKey[string(d.key)].accumulators[i].Add(v, d.weight)
			a.groups.size += v.Size()
		}
	}
}

func (a *aggregate) expectElements(changed []*group) {
	for i, c := range a.groups.calls {
		if !c.collects {
			continue
		}
		keys := make([]Ref, len(changed))
		for n, g := range changed {
			keys[n].Key = g.key
		}
		a.arguments[i].Expect(keys)
	}
}

// collect completes the emitted row of a group, stores the changes of its collections, and computes their results.
func (a *aggregate) collect(g *group) error {
	if a.stepping {
		delete(a.owed, string(g.key))
	}
	for i := 0; a.collects && i < len(g.accumulators); i++ {
		c, ok := g.accumulators[i].(*collection)
		if !ok || !g.knows(i) {
			continue
		}
		if g.emitted.exists {
			if err := c.compute(a, i, g.key); err != nil {
				return err
			}
			g.emitted.row[a.groups.keys+i] = c.value
			g.emitted.err = cmp.Or(g.emitted.err, c.err)
		}
		if err := c.store(a.arguments[i], g.key); err != nil {
			return err
		}
		if !a.stepping && a.horizon == nil && c.size > min(largeGroupBytes, a.chain.host.BufferBytes()) {
			a.owed[string(g.key)] = true
		}
		if a.owed[string(g.key)] || a.horizon.isFinal() && !a.horizon.isDead(g.time) {
			continue
		}
		if err := c.compute(a, i, g.key); err != nil {
			return err
		}
	}
	return nil
}

// largeGroupBytes is the size above which a collection is computed only at steps, and not each time that memory is short.
const largeGroupBytes = 256 << 10

// emitOwed emits the results that were put off until the step.
func (a *aggregate) emitOwed() error {
	for _, key := range slices.Sorted(maps.Keys(a.owed)) {
		if _, err := a.group([]byte(key), nil, never); err != nil {
			return err
		}
		if err := a.flush(); err != nil {
			return err
		}
	}
	return nil
}

func (c *collection) store(elements *bag, key []byte) error {
	entries := make([]entry, len(c.changes))
	for i, change := range c.changes {
		row := []byte(change.Element)
		entries[i] = entry{field: rowField(nil, row), row: row, count: change.Count}
	}
	return elements.addAll(key, entries)
}

// manyEntries is the number of entries of one key that are worth an announcement of their own.
const manyEntries = 16

// addAll adds entries to one key.
func (b *bag) addAll(key []byte, entries []entry) error {
	if len(entries) >= manyEntries {
		refs := make([]Ref, len(entries))
		for i, e := range entries {
			refs[i] = Ref{key, e.field}
		}
		b.Expect(refs)
	}
	for _, e := range entries {
		if _, err := b.add(key, e); err != nil {
			return err
		}
		if err := b.node.chain.pace(len(e.row)); err != nil {
			return err
		}
	}
	return nil
}

// compute reads the elements of call i. The result stays on the meter.
func (c *collection) compute(a *aggregate, i int, key []byte) error {
	var all []expr.Copies
	size, meter := 0, &a.chain.meter
	used := meter.Used
	err := a.arguments[i].scan(key, func(e entry) (bool, error) {
		all = append(all, expr.Copies{Element: frozen(e.row), Count: e.count})
		size += memberOverhead + len(e.row)
		if size > maxPartitionBytes {
			return false, fmt.Errorf("%w: the values of one group of %s exceed %d MiB; use smaller groups, or round the values",
				ErrTooLarge, a.label(), maxPartitionBytes>>20)
		}
		return true, cmp.Or(meter.Use(memberOverhead+len(e.row)), a.chain.pace(len(e.row)))
	})
	if err == nil {
		c.value, c.err = a.chain.collect(a.groups.calls[i].AggregateCall, all)
	}
	c.size = size
	meter.Restore(used)
	a.chain.noteTexts(c.value.Size())
	return cmp.Or(err, meter.Use(c.value.Size()), a.chain.fatal)
}
