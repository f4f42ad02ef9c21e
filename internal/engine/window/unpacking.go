package window

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// packsAtOnce is the number of packs whose state is fetched together.
const packsAtOnce = 64

// `unpacking` moves the values from the packs of an earlier attempt into the join's own states.
type unpacking struct {
	*packStore
	inputs map[string]unpackedInput
	// `left` lists the packs that are still to be unpacked, once `found` is set.
	left  []pack
	found bool
}

// unpackedInput stores the values of one input. Both functions apply to the current key.
type unpackedInput struct {
	want  func() error
	store func(at int64, value []byte) error
}

// unpackInto says how restored values get into a state of the join. `store` stores a value of the current key, and sets its timer.
func unpackInto[V any](s *packStore, into *timeline[V], store func(at int64, v V) error) {
	if s == nil {
		return
	}
	s.restored.inputs[into.name] = unpackedInput{into.values.Want, func(at int64, value []byte) error {
		v, err := into.values.Decode(value)
		if err != nil {
			return err
		}
		return store(at, v)
	}}
}

// `step` unpacks some packs, and reports whether any are left.
func (u *unpacking) step() (more bool, _ error) {
	if err := u.find(); err != nil {
		return false, err
	}
	if len(u.left) == 0 {
		u.apart.Tables[0].HasAllKeys()
		return false, nil
	}
	packs := u.left[:min(len(u.left), packsAtOnce)]
	u.left = u.left[len(packs):]
	values, err := u.take(packs)
	if err == nil {
		err = u.store(values)
	}
	if err != nil {
		return false, fmt.Errorf("restore the values that the join %q held: %w", u.op.UID, err)
	}
	return true, nil
}

// `find` lists the packs in the order of their values' arrival.
func (u *unpacking) find() error {
	if u.found {
		return nil
	}
	u.found = true
	var damaged error
	err := u.op.Time.EachDataTimer(chain.EndOfTime, func(timer workingcopy.Timer) {
		p, found, err := packOf(timer)
		if found {
			u.left = append(u.left, p)
		}
		damaged = cmp.Or(damaged, err)
	})
	slices.SortFunc(u.left, func(a, b pack) int { return cmp.Compare(a.number, b.number) })
	return errors.Join(err, damaged)
}

type unpackedValue struct {
	packedValue
	input unpackedInput
}

// `take` removes packs from state, and returns their values that are not used up.
func (u *unpacking) take(packs []pack) (values []unpackedValue, err error) {
	for i := range packs {
		u.use(&packs[i])
		if err := u.contents.Want(); err != nil {
			return nil, err
		}
	}
	if err := u.op.Runtime.Fetch(); err != nil {
		return nil, err
	}
	for i := range packs {
		if values, err = u.appendValues(values, &packs[i]); err != nil {
			return nil, err
		}
		if err := u.remove(&packs[i]); err != nil {
			return nil, err
		}
	}
	return values, nil
}

func (u *unpacking) appendValues(values []unpackedValue, p *pack) ([]unpackedValue, error) {
	u.use(p)
	e, err := u.contents.Whole()
	if err != nil {
		return nil, err
	}
	content, found := e.MapGet(p.name())
	if !found {
		return values, nil // the user has dropped the state
	}
	typ, rest, err := nextField(content)
	if err != nil {
		return nil, err
	}
	input, known := u.inputs[p.state]
	if now := u.typeOf(p.state); !known || string(typ) != now {
		return nil, fmt.Errorf("the checkpoint has values of the type %q for the state %q, which now has the type %q. "+
			"Start the previous version again, and replace it while it runs", typ, p.state, now)
	}
	for len(rest) > 0 {
		var v packedValue
		if v, rest, err = nextPacked(rest); err != nil {
			return nil, err
		}
		if p.done.before(v.place) {
			values = append(values, unpackedValue{v, input})
		}
	}
	return values, nil
}

// `store` fetches the state of all keys, and then adds the values to it.
func (u *unpacking) store(values []unpackedValue) error {
	defer func() { u.op.Current = nil }()
	for _, v := range values {
		u.useKey(v.key)
		if err := v.input.want(); err != nil {
			return err
		}
	}
	if err := u.op.Runtime.Fetch(); err != nil {
		return err
	}
	for _, v := range values {
		u.useKey(v.key)
		if err := v.input.store(v.at, v.value); err != nil {
			return err
		}
	}
	return nil
}

// useKey sets the current key of the join, and fetches nothing.
func (u *unpacking) useKey(key []byte) {
	entries := u.op.Current[:0]
	for _, t := range u.op.Tables {
		entries = append(entries, t.Entry(0, key))
	}
	u.op.UseEntries(entries)
}
