package provisional

import (
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

// Name prefixes of the data-time timers. inputTimers is followed by an origin in hexadecimal. Such a timer fires when that origin's
// inputs are final. dropTimers is followed by TIME:ORIGIN:VERSION. Such a timer removes withdrawn inputs at the end of the batch.
const inputTimers, dropTimers = "input:", "drop:"

// An `index` maps each origin to the subtask's keys that hold inputs from that origin. The index is needed because a withdrawal has
// no key. The index is not stored: each attempt rebuilds it from the inputs' timers, so it is correct even after a rescale. The
// index may list keys whose inputs are already gone.
type index struct {
	op      *chain.Operator
	loaded  bool
	holders map[stamp.Origin][]holder
	// `latest` is the highest timestamp of any holder.
	latest int64
	// purgeAt is the size, in origins, at which the index next removes the origins that are final.
	purgeAt int
	// `bytes` maps each timestamp to the approximate state size of the inputs with that timestamp. `used` is the sum of those
	// sizes.
	bytes map[int64]int
	used  int
	// freedThrough is the time up to which the sizes of final inputs have been removed from the field `bytes`.
	freedThrough int64
}

// A `holder` identifies a key that holds inputs with a particular timestamp.
type holder struct {
	group uint32
	key   string
	time  int64
}

const firstPurge = 1024

// inputBytes is the number of bytes that an input or its timer occupies in state, not counting the key and the data.
const inputBytes = 96

func newIndex(op *chain.Operator) *index {
	return &index{op: op, holders: map[stamp.Origin][]holder{}, latest: math.MinInt64, purgeAt: firstPurge, bytes: map[int64]int{}, freedThrough: math.MinInt64}
}

func (x *index) load() error {
	if x.loaded {
		return nil
	}
	err := x.op.Time.EachDataTimer(chain.BeginOfTime, func(t workingcopy.Timer) {
		name, ours := strings.CutPrefix(chain.FiringOf(t, slot.DataTime).Timer.Name, inputTimers)
		if origin, valid := parseOrigin(name); ours && valid {
			x.note(origin, holder{t.Group, strings.Clone(t.Key()), t.Time()})
			x.count(t.Time(), inputBytes+len(t.Key()))
		}
	})
	x.loaded = err == nil
	return err
}

// isEmpty reports whether no key has provisional inputs left: all have become final and have been folded into the state.
func (x *index) isEmpty() (bool, error) {
	err := x.load()
	return x.latest <= x.op.Time.Passed, err
}

// `add` records that the current key holds inputs from the given origin, and sets the timer for those inputs.
func (x *index) add(origin stamp.Origin, at int64) error {
	if len(x.holders) >= x.purgeAt {
		x.purge()
	}
	x.note(origin, x.current(at))
	return x.op.Time.Set(slot.DataTime, at, inputTimers+hex.EncodeToString(origin[:]), true)
}

// `remove` undoes the effect of `add`.
func (x *index) remove(origin stamp.Origin, at int64) error {
	h := x.current(at)
	x.op.Undo(func() { x.note(origin, h) })
	x.keep(origin, slices.DeleteFunc(x.holders[origin], func(other holder) bool { return other == h }))
	return x.op.Time.Set(slot.DataTime, at, inputTimers+hex.EncodeToString(origin[:]), false)
}

// `count` adds `bytes`, which may be negative, to the size of the inputs with timestamp `at`.
func (x *index) count(at int64, bytes int) {
	x.bytes[at] += bytes
	x.used += bytes
}

// hasRoom reports whether the state has room for further inputs.
func (x *index) hasRoom() bool {
	if passed := x.op.Time.Passed; passed > x.freedThrough {
		x.freedThrough = passed
		for at, bytes := range x.bytes {
			if at <= passed {
				x.used -= bytes
				delete(x.bytes, at)
			}
		}
	}
	return x.op.Runtime.HasRoom(x.used)
}

func (x *index) current(at int64) holder { return holder{x.op.Group(), string(x.op.Key), at} }

func (x *index) note(origin stamp.Origin, h holder) {
	x.holders[origin] = append(x.holders[origin], h)
	x.latest = max(x.latest, h.time)
}

func (x *index) keep(origin stamp.Origin, holders []holder) {
	if len(holders) == 0 {
		delete(x.holders, origin)
	} else {
		x.holders[origin] = holders
	}
}

func (x *index) purge() {
	for origin, holders := range x.holders {
		x.keep(origin, slices.DeleteFunc(holders, func(h holder) bool { return h.time <= x.op.Time.Passed }))
	}
	x.purgeAt = max(firstPurge, 2*len(x.holders))
}

// `withdraw` sets a timer for each key that holds inputs from the withdrawn origin. Timers are used because the states of all the
// timers' keys are fetched in one request, and because checkpoints include timers.
func (x *index) withdraw(w chain.Withdrawal) error {
	if err := x.load(); err != nil {
		return err
	}
	for _, h := range x.holders[w.Origin] {
		if h.time <= x.op.Time.Passed {
			continue
		}
		name := fmt.Sprintf("%s%d:%x:%d", dropTimers, h.time, w.Origin, w.Version)
		x.op.Time.SetTimer(slot.DataTime, x.op.Runtime.NewTimer(h.group, slot.Earliest, []byte(h.key), name), true)
	}
	return nil
}

// parseDrop decodes what follows dropTimers in the name of a timer.
func parseDrop(name string) (w chain.Withdrawal, valid bool) {
	fields := strings.Split(name, ":")
	if len(fields) != 3 {
		return w, false
	}
	var timeErr, versionErr error
	w.Time, timeErr = strconv.ParseInt(fields[0], 10, 64)
	w.Origin, valid = parseOrigin(fields[1])
	w.Version, versionErr = strconv.ParseUint(fields[2], 10, 64)
	return w, valid && timeErr == nil && versionErr == nil
}

func parseOrigin(text string) (origin stamp.Origin, valid bool) {
	b, err := hex.DecodeString(text)
	copy(origin[:], b)
	return origin, err == nil && len(b) == len(origin)
}
