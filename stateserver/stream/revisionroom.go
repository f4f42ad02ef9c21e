package stream

import (
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

const (
	// roomEvery is how often the states of windows and joins are compared with their size limit while data time lags. If a state
	// exceeds the fraction roomPart of its limit, data time moves up to the watermark, which discards closed windows. The rest of
	// the limit is reserved for changes that the client has not flushed yet.
	roomEvery = 100 * time.Millisecond
	roomPart  = 0.6
)

// These are the reasons why closed windows are discarded, each with advice on making room.
const (
	stateIsFull = "the state is near state.memory.max-size or its quota. Use a state backend with more room (state.backend.type: rocksdb)"
	keyIsFull   = "one key has too many of them, or too large ones, which no state backend changes. Raise the idleness of the source, " +
		"so that the watermark waits for a silent partition"
)

// revisionRoom keeps windows and joins from filling their state with data that is retained only for revisions (rule T4).
type revisionRoom struct {
	x *session
	// `operators` lists the chain's operators that retain any state based on data time.
	operators []string
	// hasInputs is set if any of those operators keeps provisional inputs, which need room even if data time does not lag.
	hasInputs bool
	// `fixed` is set if data time must not be advanced, because it decides results that cannot be taken back.
	fixed bool
	// `floor` is the point to which data time was advanced to make room.
	floor    int64
	lookedAt time.Time
	full     bool
}

func newRevisionRoom(x *session, f facts) revisionRoom {
	r := revisionRoom{x: x, floor: watermark.None, fixed: f.time.WaitsForData}
	for _, s := range f.assign.StateIds {
		r.hasInputs = r.hasInputs || s.StateName == coordinator.ProvisionalInputs
		if s.StateName == coordinator.DataTimers {
			r.operators = append(r.operators, s.OperatorUid)
		}
	}
	return r
}

// raise returns m with its data time raised to at least `floor`.
func (r *revisionRoom) raise(m watermark.Mark) watermark.Mark {
	return m.WithDataTime(max(m.DataTime(), r.floor))
}

// makeRoom returns a mark for the client, with data time moved up if the state is nearly full.
func (r *revisionRoom) makeRoom(m watermark.Mark) watermark.Mark {
	if m = r.raise(m); m.DataTime() == m.Time && !r.hasInputs || m.Time == watermark.End || len(r.operators) == 0 {
		r.full = false
		return m
	}
	if time.Since(r.lookedAt) >= roomEvery {
		r.lookedAt, r.full = time.Now(), r.nearlyFull(r.operators)
	}
	if r.full {
		r.giveUp(m, stateIsFull)
	}
	return r.raise(m)
}

// nearlyFull reports whether any state of the given operators is near the limit of the memory backend. Where that limit does not
// apply, the job's quota is used instead.
func (r *revisionRoom) nearlyFull(operators []string) (full bool) {
	r.x.node.Read(func(view *coordinator.View, k *keyed.Store) {
		v, ok := view.Subtask(r.x.hold.subtask)
		if !ok || v.OnHost {
			return
		}
		space, _ := view.SpaceOf(r.x.hold.subtask)
		if len(space.States) > 0 && space.States[0].MaxBytes == 0 {
			used, limit := view.LogUsage(v.JobID)
			full = limit > 0 && float64(used) > roomPart*float64(limit)
			return
		}
		for _, d := range space.States {
			bytes, _, err := k.Bytes(r.x.hold.subtask, d.ID)
			full = full || err == nil && float64(bytes) > roomPart*float64(d.MaxBytes) && slices.Contains(operators, r.x.hold.shape.owners[d.ID])
		}
	})
	return full
}

// giveUp moves data time up to the watermark `to`, which discards closed windows, and reports the reason. It does nothing after the
// end of the input, when the state cannot grow.
func (r *revisionRoom) giveUp(to watermark.Mark, why string) {
	if r.fixed || len(r.operators) == 0 || to.DataTime() == to.Time || to.Time == watermark.End {
		return
	}
	r.floor = max(r.floor, to.Time)
	r.x.notify(r.operators[0], "no-room-for-revisions",
		"closed windows were given up early, so records of a partition that was silent may be late: "+why+", or use strict time (pipeline.strict-time)")
}
