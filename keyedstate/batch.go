package keyedstate

import (
	"fmt"
)

// Batch validates a batch of changes before a backend applies the changes. After that check, the batch can fail only because of a
// size limit. The size of a list or map is checked only when an op is applied to that list or map (StateConfig.Combine,
// ValueTooLargeError). Reuse a Batch to avoid allocations. The zero Batch is ready to use, by one goroutine at a time.
type Batch struct {
	hashes []uint64 // the hash of every key, over all sections
	states []int    // for each section, the index in SpaceConfig.States
	groups []int    // for each section, the named key group relative to Start, or -1
	bound  []int64  // for each state, an upper bound on the bytes that the batch adds
	grown  []int64  // for each state, the total size of the operands that can grow a value
	// `stored` is set if the values are in stored form, as in a load.
	stored bool
}

// keepHashes is the largest capacity of the key hash buffer that a Batch keeps for reuse. A larger buffer is released.
const keepHashes = 1 << 16

// keyOverhead is the number of bytes that Bound counts for each entry in addition to its key and value.
const keyOverhead = 12

// Check validates `sections` against a normalized configuration. It also hashes every key once, and adds up how much the batch may
// grow each state. Errors: ErrUnknownState, ErrMalformed, ErrTypeMismatch, ErrKeyTooLarge, ErrValueTooLarge.
func (b *Batch) Check(cfg *SpaceConfig, sections []Section) error {
	return b.checkAll(cfg, sections, false)
}

// CheckStored is like Check, for sections that hold stored values in the form that Get and Scan return. Every op is a PUT.
func (b *Batch) CheckStored(cfg *SpaceConfig, sections []Section) error {
	return b.checkAll(cfg, sections, true)
}

func (b *Batch) checkAll(cfg *SpaceConfig, sections []Section, stored bool) error {
	if cap(b.hashes) > keepHashes {
		*b = Batch{}
	}
	n := len(cfg.States)
	b.hashes, b.states, b.groups = b.hashes[:0], b.states[:0], b.groups[:0]
	b.bound, b.grown, b.stored = zeroed(b.bound, n), zeroed(b.grown, n), stored
	for i := range sections {
		if err := b.check(cfg, i, &sections[i]); err != nil {
			return err
		}
	}
	return nil
}

// zeroed returns n zeros, reusing the memory of s if s is large enough.
func zeroed(s []int64, n int) []int64 {
	if cap(s) < n {
		return make([]int64, n)
	}
	s = s[:n]
	clear(s)
	return s
}

// Hashes returns the hash of every key, over all sections in order. It is valid
// until the next Check.
func (b *Batch) Hashes() []uint64 { return b.hashes }

// StateOf returns the index in cfg.States of the given section's state.
func (b *Batch) StateOf(section int) int { return b.states[section] }

// GroupOf returns the key group that the given section names, relative to cfg.Start. It returns -1 if each key's hash determines
// that key's group (SpaceConfig.GroupOf).
func (b *Batch) GroupOf(section int) int { return b.groups[section] }

// Bound returns an upper bound on the number of bytes that the batch can add to the state with the given index. It returns 0 if the
// batch does not touch that state.
func (b *Batch) Bound(state int) int64 { return b.bound[state] }

// Grown returns the most bytes that the batch can add to a single value of the state with the given index.
func (b *Batch) Grown(state int) int64 { return b.grown[state] }

// check validates a section against the configuration. It also looks up the section's state, appends the hashes of the section's
// keys, and adds up how much the section may grow the state. A section that passes can later fail only because of a size limit.
func (b *Batch) check(cfg *SpaceConfig, n int, sec *Section) error {
	if len(sec.KeyLengths) != len(sec.Ops) || len(sec.ValueLengths) != len(sec.Ops) {
		return wrapf(ErrMalformed, "section %d has %d ops, %d key lengths and %d value lengths, but the numbers must be equal",
			n, len(sec.Ops), len(sec.KeyLengths), len(sec.ValueLengths))
	}
	si, err := cfg.StateIndex(sec.StateID)
	if err != nil {
		return err
	}
	named, err := cfg.namedGroup(sec.KeyGroup)
	if err != nil {
		return err
	}
	if err := cfg.checkKeys(sec.KeyLengths, sec.Keys); err != nil {
		return err
	}
	if err := b.checkOps(cfg, si, n, sec); err != nil {
		return err
	}
	if err := b.hashKeys(cfg, named, sec); err != nil {
		return err
	}
	b.states = append(b.states, si)
	b.groups = append(b.groups, named)
	b.bound[si] += int64(len(sec.Keys)) + int64(len(sec.Ops))*keyOverhead
	return nil
}

// checkOps validates the ops and values of a section.
func (b *Batch) checkOps(cfg *SpaceConfig, si, n int, sec *Section) error {
	sum := uint64(0)
	for _, size := range sec.ValueLengths {
		sum += uint64(size)
	}
	if sum != uint64(len(sec.Values)) {
		return wrapf(ErrMalformed, "the value lengths of section %d add up to %d bytes, but its values have %d bytes", n, sum, len(sec.Values))
	}
	st, values, total := &cfg.States[si], sec.Values, 0
	for i, op := range sec.Ops {
		value := values[:sec.ValueLengths[i]]
		values = values[len(value):]
		size, err := b.checkOp(st, op, value)
		if err == nil && size > int(cfg.MaxValueBytes) {
			err = wrapf(ErrValueTooLarge, "it has %d bytes, but the limit is %d", size, cfg.MaxValueBytes)
		}
		if err != nil {
			return fmt.Errorf("section %d, op %d: %w", n, i, err)
		}
		total += size
	}
	b.bound[si] += int64(total)
	b.grown[si] += int64(total)
	return nil
}

// checkOp validates one op. It returns the most bytes that the op can add to the state, not counting the key.
func (b *Batch) checkOp(st *StateConfig, op Op, value []byte) (size int, err error) {
	if b.stored {
		if op != OpPut {
			return 0, wrapf(ErrMalformed, "a load may contain only PUT, got op %d", op)
		}
		return len(value), st.CheckStored(value)
	}
	return st.checkOperand(op, value)
}

// hashKeys appends the hash of every key and checks that the subtask owns each key.
func (b *Batch) hashKeys(cfg *SpaceConfig, named int, sec *Section) error {
	keys := sec.Keys
	for _, size := range sec.KeyLengths {
		hash := hashKey(keys[:size])
		keys = keys[size:]
		if named < 0 {
			if _, err := cfg.OwnGroup(hash); err != nil {
				return err
			}
		}
		b.hashes = append(b.hashes, hash)
	}
	return nil
}
