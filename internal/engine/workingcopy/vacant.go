package workingcopy

import "github.com/holdfast-io/holdfast/internal/statevalue"

// A store that started empty, and has evicted no value, holds every key that its host stores. A new key then needs no Get.

// probedKeys is the number of keys that the host must report as absent before a store that started empty stops sending Gets for new
// keys.
const probedKeys = 4096

// hasAllKeys reports whether a key that the store lacks is known to have no value, unless it is among the evicted keys.
func (s *Store) hasAllKeys() bool { return s.startedEmpty && s.answers >= probedKeys }

// HasAllKeys tells a table with rules that a key which it lacks has no value, now and later. The caller must therefore delete its values
// before entries are evicted.
func (t *Table) HasAllKeys() { t.complete = true }

// noteAnswer records the host's answer for an entry, to verify that the store started empty. A value in the answer can come from
// this attempt only if the entry was changed before it was read.
func (e Entry) noteAnswer(found bool) {
	s := e.table.store
	if s.answers < probedKeys && found && e.seq == 0 {
		s.startedEmpty = false
	}
	s.answers++
}

// `vacant` reports whether the entry is known to have no value, not even an expired one.
func (e Entry) vacant() bool {
	d := e.detail()
	switch {
	case d == nil:
		return !e.found
	case !d.known || e.table.rules.State.TTLMs > 0:
		return false
	case e.table.rules.State.Kind == statevalue.Map:
		return d.cells.len() == 0
	}
	return !e.found
}

// evictVacant drops all clean entries without a value, such as those of closed windows. It reports whether that has freed enough memory to
// keep all other entries.
func (s *Store) evictVacant() bool {
	for _, t := range s.tables {
		for n := range uint32(t.lines.made) {
			if l := t.lines.at(n); l.live && s.clean(l) && (Entry{l, t}).vacant() {
				t.remove(n)
			}
		}
	}
	if s.Tight() {
		s.startedEmpty = false // another pass over all lines would come too soon
	}
	return !s.Tight()
}
