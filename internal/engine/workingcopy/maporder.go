package workingcopy

import (
	"maps"
	"slices"
)

// order holds the sorted keys of a known map. It is built when a range is first read, and is then updated with each change.
// Replacing the cells discards it. Adding or removing a key near either end costs no more in a long map than in a short one.
type order struct {
	// all[head:] holds the keys.
	all  []string
	head int
	// moved counts the keys that changes have moved since the last range was read. Once sorting again would be cheaper, the order
	// is not updated any more.
	moved    int
	outdated bool
}

// movesPerSort is about how often a key can be moved in the time that it takes to sort it.
const movesPerSort = 256

func (o *order) keys() []string { return o.all[o.head:] }

func (o *order) add(key string) {
	n := len(o.keys())
	switch i, found := slices.BinarySearch(o.keys(), key); {
	case found || !o.affords(min(i, n-i)):
	case i < n/2:
		if o.head == 0 {
			o.makeRoom()
		}
		o.head--
		keys := o.keys()
		copy(keys, keys[1:i+1])
		keys[i] = key
	default:
		if len(o.all) == cap(o.all) {
			o.makeRoom()
		}
		o.all = slices.Insert(o.all, o.head+i, key)
	}
}

// makeRoom moves the keys to an array with room at both ends.
func (o *order) makeRoom() {
	keys := o.keys()
	room := len(keys)/2 + 1
	o.all, o.head = append(make([]string, room, len(keys)+2*room), keys...), room
}

func (o *order) remove(key string) {
	keys := o.keys()
	switch i, found := slices.BinarySearch(keys, key); {
	case !found || !o.affords(min(i, len(keys)-1-i)):
	case i < len(keys)/2:
		copy(keys[1:], keys[:i])
		keys[0] = ""
		o.head++
	default:
		o.all = slices.Delete(o.all, o.head+i, o.head+i+1)
	}
}

// affords reports whether it is worth updating the order for a change that moves this many keys.
func (o *order) affords(moves int) bool {
	o.moved += moves
	if o.moved > movesPerSort*len(o.keys()) {
		o.all, o.head, o.outdated = nil, 0, true
	}
	return !o.outdated
}

// MapRange returns the keys in the range [first, last] of a map without a TTL that is known and not divided. The result must not be
// modified, and is valid until the map changes.
func (e Entry) MapRange(first, last string) []string {
	d := e.detail()
	if d.order == nil || d.order.outdated {
		d.order = &order{all: slices.Sorted(maps.Keys(d.cells))}
	}
	d.order.moved = 0
	keys := d.order.keys()
	from, _ := slices.BinarySearch(keys, first)
	to, found := slices.BinarySearch(keys, last)
	if found {
		to++
	}
	return keys[from:max(from, to)]
}

// MapLen returns the number of entries of a map without a TTL that is known and not divided.
func (e Entry) MapLen() int { return len(e.detail().cells) }

// MapWhole is given the whole content of a divided map without a TTL, and applies this process's changes to it. From then on the map is known.
func (e Entry) MapWhole(entries map[string][]byte) {
	d := e.detail()
	d.known, d.divided = true, false
	d.noCells()
	for key, value := range entries {
		e.setCell(key, value, 0)
	}
	e.settle()
}

// noCells gives the entry new, empty cells. The old ones stay as they are, for Undo.
func (d *detail) noCells() { d.cells, d.order, d.size = map[string]cell{}, nil, 0 }
