package relational

import (
	"bytes"
	"slices"
)

// addRun is like `add` for several entries of one key. If they fit into the key's pack, it rewrites that pack only once.
func (b *bag) addRun(key []byte, entries []entry) error {
	if packs, ok := b.layout.(*keyPacks); ok && len(entries) <= maxPackFields {
		if merged, err := b.mergeInto(packs, key, entries); merged || err != nil {
			return err
		}
	}
	for _, e := range entries {
		if _, err := b.add(key, e); err != nil {
			return err
		}
	}
	return nil
}

// mergeInto changes nothing unless it reports that the result fits into a pack.
func (b *bag) mergeInto(k *keyPacks, key []byte, entries []entry) (fits bool, _ error) {
	rest, large, err := k.read(key)
	if large || err != nil {
		return false, err
	}
	k.scratch = k.scratch[:0]
	var fields, added, removed int
	for order := k.sort(entries); len(order) > 0; {
		e := entries[order[0]]
		for order = order[1:]; len(order) > 0 && bytes.Equal(entries[order[0]].field, e.field); order = order[1:] {
			e.count += entries[order[0]].count
		}
		s := rest.find(e.field)
		fields += s.index
		if fields >= maxPackFields || len(e.row) > maxPackBytes {
			return false, nil
		}
		k.scratch = append(k.scratch, rest[:s.from]...)
		rest = rest[s.to:]
		if s.data != nil {
			e.count += (&decoder{rest: s.data}).int()
			removed += len(e.field) + len(e.row)
		}
		if e.count < 0 {
			return false, errNegative
		}
		if e.count > 0 {
			k.scratch = k.scratch.add(e.field, b.encode(e.field, &e))
			added += len(e.field) + len(e.row)
			fields++
		}
	}
	if len(k.scratch)+len(rest) > maxPackBytes {
		return false, nil
	}
	b.node.added += uint64(added)
	b.node.removed += uint64(removed)
	k.scratch = append(k.scratch, rest...)
	return true, k.packs.Put(key, k.scratch.orNil())
}

// sort returns the indexes of some entries in the order of their fields. The result is valid until the next call.
func (k *keyPacks) sort(entries []entry) []int {
	k.order = k.order[:0]
	for i := range entries {
		k.order = append(k.order, i)
	}
	if len(entries) > 1 {
		slices.SortFunc(k.order, func(i, j int) int { return bytes.Compare(entries[i].field, entries[j].field) })
	}
	return k.order
}
