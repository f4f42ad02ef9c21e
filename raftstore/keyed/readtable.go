package keyed

import (
	"github.com/holdfast-io/holdfast/keyedstate"
)

// `place` reads a table's state and key group, and appends that position to the image being read. Positions must arrive in order.
func (re *restorer) place(p *payload) (*restoredSpace, *placed, error) {
	sp := re.last()
	if sp == nil || len(sp.images) == 0 {
		return nil, nil, wrapf(ErrCorruptSnapshot, "a table record is outside any image")
	}
	stateID, group := p.u32(), p.u32()
	si, err := sp.cfg.StateIndex(stateID)
	if err != nil || group < sp.cfg.Start || group >= sp.cfg.End {
		return nil, nil, wrapf(ErrCorruptSnapshot, "space %d has no table for state %d, key group %d", sp.id, stateID, group)
	}
	im := &sp.images[len(sp.images)-1]
	pl := placed{state: si, group: int(group - sp.cfg.Start)}
	if n := len(im.places); n > 0 {
		prev := im.places[n-1]
		if prev.state > pl.state || prev.state == pl.state && prev.group >= pl.group {
			return nil, nil, wrapf(ErrCorruptSnapshot, "space %d: tables out of order", sp.id)
		}
	}
	im.places = append(im.places, pl)
	return sp, &im.places[len(im.places)-1], nil
}

// `table` starts a new table from a table record.
func (re *restorer) table(p *payload) error {
	sp, pl, err := re.place(p)
	if err != nil {
		return err
	}
	entries, bytes := p.u64(), p.u64()
	if !p.done() || entries == 0 {
		return wrapf(ErrCorruptSnapshot, "table record")
	}
	epoch := uint64(sharedEpoch)
	if len(sp.images) == 1 {
		epoch = ownEpoch
	}
	pl.table = newTableFor(epoch, entries, bytes)
	sp.tables = append(sp.tables, *pl)
	re.open = &openTable{placed: *pl, entries: entries, bytes: bytes}
	return nil
}

// maxPresize limits the bytes that are preallocated for a table from the size that its snapshot record declares. A false size can
// waste this much only once, because the next table record is read only after the declared entries have arrived.
const maxPresize = 4 << 20

// newTableFor returns a table with room for the size that a snapshot declares.
func newTableFor(epoch, entries, bytes uint64) *table {
	t := newTable(epoch)
	slots := keyedstate.MinIndex
	for entries < maxPresize/8 && uint64(slots)*3 < entries*4 {
		slots *= 2
	}
	t.slots = make(keyedstate.Index, slots)
	if entries < maxPresize/entryHeader && bytes < maxPresize-entries*entryHeader {
		t.arena = make([]byte, 0, bytes+entries*entryHeader)
	}
	return t
}

// `ref` reuses the table that an earlier image holds for the same state and key group.
func (re *restorer) ref(p *payload) error {
	sp, pl, err := re.place(p)
	if err != nil {
		return err
	}
	number := p.u32()
	if !p.done() || uint64(number) >= uint64(len(sp.tables)) {
		return wrapf(ErrCorruptSnapshot, "a reference names table %d, but there are only %d", number, len(sp.tables))
	}
	target := sp.tables[number]
	if target.state != pl.state || target.group != pl.group {
		return wrapf(ErrCorruptSnapshot, "a reference to table %d comes from another state or key group", number)
	}
	pl.table = target.table
	pl.table.epoch = sharedEpoch
	return nil
}

// `entries` adds a chunk of entries to the open table.
func (re *restorer) entries(p *payload) error {
	if re.open == nil {
		return wrapf(ErrCorruptSnapshot, "entries come before any table")
	}
	cfg := &re.last().cfg
	for len(p.b) > 0 {
		keyLen, valueLen := p.u32(), p.u32()
		key, value := p.bytes(keyLen), p.bytes(valueLen)
		if p.short {
			return wrapf(ErrCorruptSnapshot, "entry cut off")
		}
		if err := re.open.insert(cfg, key, value); err != nil {
			return err
		}
	}
	return nil
}

// `insert` adds an entry, after checking that the configuration allows the entry and that the key is new.
func (o *openTable) insert(cfg *keyedstate.SpaceConfig, key, value []byte) error {
	if !cfg.KeyFits(key) || len(value) > int(cfg.MaxValueBytes) {
		return wrapf(ErrCorruptSnapshot, "an entry with a key of %d bytes and a value of %d bytes is too large", len(key), len(value))
	}
	if err := cfg.States[o.state].CheckStored(value); err != nil {
		return wrapf(ErrCorruptSnapshot, "%v", err)
	}
	hash := keyedstate.HashKey(key)
	if !cfg.CoPartitioned {
		if g, err := cfg.OwnGroup(hash); err != nil || g != o.group {
			return wrapf(ErrCorruptSnapshot, "a key is in the wrong key group")
		}
	}
	slot, _, found := o.table.find(uint32(hash), key)
	if found {
		return wrapf(ErrCorruptSnapshot, "a table has the same key twice")
	}
	o.table.insert(slot, uint32(hash), key, value)
	if o.table.logicalBytes() > maxTableBytes {
		return wrapf(ErrCorruptSnapshot, "a table has more than %d bytes", maxTableBytes)
	}
	return nil
}

// closeTable checks the totals of the open table, if a table is open.
func (re *restorer) closeTable() error {
	o := re.open
	re.open = nil
	if o != nil && (uint64(o.table.entries) != o.entries || uint64(o.table.bytes) != o.bytes) {
		return wrapf(ErrCorruptSnapshot, "a table has %d entries and %d bytes, but declares %d entries and %d bytes",
			o.table.entries, o.table.bytes, o.entries, o.bytes)
	}
	return nil
}
