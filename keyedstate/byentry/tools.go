package byentry

import (
	"math"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// Any reports whether any state may contain a divided list or map.
func (s *State) Any() bool {
	for i := range s.cfg.States {
		if s.mayHave(i) {
			return true
		}
	}
	return false
}

// Shown returns the key under which a stored key is shown to users. For a row, the result is the key of the row's list or map. Any
// other key is returned unchanged. ok is false for a row that holds no content.
func Shown(key []byte) (shown []byte, ok bool) {
	of, kind, _, row := keyedstate.SplitRow(key)
	if !row {
		return key, true
	}
	return of, kind == keyedstate.RowEntry
}

// IsHead reports whether a key belongs to the head row of a divided list or map, which holds no content.
func IsHead(key []byte) bool {
	_, kind, _, row := keyedstate.SplitRow(key)
	return row && kind == keyedstate.RowHead
}

// HeadAs converts the value of a head row when the row's state gains or loses a TTL. `was` and `now` say whether the state has a
// TTL before and after the change.
func HeadAs(value []byte, was, now bool) []byte {
	if was && len(value) >= statevalue.TimeBytes {
		value = value[statevalue.TimeBytes:]
	}
	if !now {
		return value
	}
	return append(statevalue.AppendTime(nil, math.MaxInt64), value...)
}
