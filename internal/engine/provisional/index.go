package provisional

import (
	"math"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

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
}

// A `holder` identifies a key that holds inputs with a particular timestamp.
type holder struct {
	group uint32
	key   string
	time  int64
}

const firstPurge = 1024

func newIndex(op *chain.Operator) *index {
	return &index{op: op, holders: map[stamp.Origin][]holder{}, latest: math.MinInt64, purgeAt: firstPurge}
}

func (x *index) load() error {
	if x.loaded {
		return nil
	}
	err := x.op.Time.EachDataTimer(chain.BeginOfTime, func(t workingcopy.Timer) {
		if timer, err := ParseTimer(chain.FiringOf(t, slot.DataTime).Timer); err == nil && timer.Kind == inputTimer {
			x.addHolder(timer.origin, holder{t.Group, strings.Clone(t.Key()), t.Time()})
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
	x.addHolder(origin, x.current(at))
	return x.setTimer(origin, at, true)
}

// `remove` undoes the effect of `add`.
func (x *index) remove(origin stamp.Origin, at int64) error {
	h := x.current(at)
	x.op.Undo(func() { x.addHolder(origin, h) })
	x.setHolders(origin, slices.DeleteFunc(x.holders[origin], func(other holder) bool { return other == h }))
	return x.setTimer(origin, at, false)
}

func (x *index) setTimer(origin stamp.Origin, at int64, set bool) error {
	timer := Timer{Kind: inputTimer, origin: origin}
	return x.op.Time.Set(slot.DataTime, at, timer.Name(), set)
}

func (x *index) current(at int64) holder { return holder{x.op.Group(), string(x.op.Key), at} }

func (x *index) addHolder(origin stamp.Origin, h holder) {
	x.holders[origin] = append(x.holders[origin], h)
	x.latest = max(x.latest, h.time)
}

func (x *index) setHolders(origin stamp.Origin, holders []holder) {
	if len(holders) == 0 {
		delete(x.holders, origin)
	} else {
		x.holders[origin] = holders
	}
}

func (x *index) purge() {
	for origin, holders := range x.holders {
		x.setHolders(origin, slices.DeleteFunc(holders, func(h holder) bool { return h.time <= x.op.Time.Passed }))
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
		timer := Timer{Kind: dropTimer, Subject: h.time, origin: w.Origin, version: w.Version}
		x.op.Time.SetTimer(slot.DataTime, x.op.Runtime.NewTimer(h.group, slot.Earliest, []byte(h.key), timer.Name()), true)
	}
	return nil
}
