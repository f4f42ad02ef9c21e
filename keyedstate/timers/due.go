package timers

import "github.com/holdfast-io/holdfast/keyedstate"

// Query selects the due timers that Index.Read returns.
type Query struct {
	// UntilMs is the latest time to return, in ms since 1970.
	UntilMs int64
	// After is the key of the timer after which to start, or empty to start with the first.
	After []byte
	// Limit and MaxBytes limit the number of timers in the answer and the total size of those timers. Timers that differ only in
	// their key groups are returned together, even if that exceeds a limit.
	Limit, MaxBytes int
}

// Due is a list of due timers, in the order of their keys.
type Due struct {
	Lengths   []uint32 // of the keys, in bytes
	Keys      []byte
	KeyGroups []uint32
	// NextMs is the time of the first timer that is not included, or nil if there is none.
	NextMs *int64
}

// add appends the next timer. If the timer is not due or does not fit, add records the timer's time in NextMs and returns false.
func (d *Due) add(t *timer, q *Query) bool {
	at := keyedstate.TimerTime(t.key)
	full := len(d.Lengths) >= q.Limit || len(d.Lengths) > 0 && len(d.Keys)+len(t.key) > q.MaxBytes
	if at > q.UntilMs || full && !d.endsWith(t.key) {
		d.NextMs = new(at)
		return false
	}
	d.Lengths = append(d.Lengths, uint32(len(t.key)))
	d.Keys = append(d.Keys, t.key...)
	d.KeyGroups = append(d.KeyGroups, t.group)
	return true
}

// endsWith reports whether the last timer has the given key.
func (d *Due) endsWith(key string) bool {
	n := len(d.Lengths)
	return n > 0 && int(d.Lengths[n-1]) == len(key) && string(d.Keys[len(d.Keys)-len(key):]) == key
}
