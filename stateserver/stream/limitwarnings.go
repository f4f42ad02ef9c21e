package stream

import (
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

const (
	// nearEvery is how often the state in the log is compared with its limits. nearPart is the share of a limit at which a warning
	// is sent.
	nearEvery = 10 * time.Second
	nearPart  = 0.8
)

// limitWarnings warns the program when the program's state in the log nears a limit. session.mu guards this struct.
type limitWarnings struct {
	x        *session
	told     map[nearState]bool
	lookedAt time.Time
}

// check writes a warning to the program's log when a state in the Raft log, or a value in that state, nears its size limit. It
// warns once per state and attempt.
func (w *limitWarnings) check() {
	h := &w.x.hold
	if h.opening || time.Since(w.lookedAt) < nearEvery {
		return
	}
	w.lookedAt = time.Now()
	var notices []string
	w.x.node.Read(func(view *coordinator.View, k *keyed.Store) {
		if v, ok := view.Subtask(h.subtask); !ok || v.OnHost || v.Token != h.token {
			return
		}
		space, _ := view.SpaceOf(h.subtask)
		for _, s := range view.AssignFrame(h.subtask).GetStateIds() {
			notices = append(notices, w.about(k, space, s)...)
		}
	})
	for _, n := range notices {
		w.x.log.Warn("a limit of the state is near", "what", n)
		w.x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_FlushAck{FlushAck: &holdfastv1.FlushAck{
			FencingToken: h.token, ThroughSeq: h.flying.acked, Notice: n}}})
	}
}

// `about` returns the warnings about one state.
func (w *limitWarnings) about(k *keyed.Store, space coordinator.Space, s *holdfastv1.StateId) (notices []string) {
	limit := uint64(0)
	for _, d := range space.States {
		if d.ID == s.Id {
			limit = d.MaxBytes
		}
	}
	tell := func(what, text string) {
		id := nearState{s.Id, what}
		if w.told == nil {
			w.told = map[nearState]bool{}
		}
		if !w.told[id] {
			w.told[id] = true
			notices = append(notices, fmt.Sprintf("state %q of operator %q: %s", s.StateName, s.OperatorUid, text))
		}
	}
	if b, _, err := k.Bytes(w.x.hold.subtask, s.Id); err == nil && limit > 0 && float64(b) > nearPart*float64(limit) {
		if b, _, err = k.LiveBytes(w.x.hold.subtask, s.Id, w.x.node.Now().UnixMilli()); err == nil && float64(b) > nearPart*float64(limit) {
			key, most := k.Largest(w.x.hold.subtask, s.Id)
			tell("state", fmt.Sprintf("it uses %d of the %d bytes allowed, %d of them at the key %s; before it is full start the program "+
				"with another state backend (state.backend.type: rocksdb) or a larger state.memory.max-size: it continues with "+
				"this state", b, limit, most, keyedstate.ShowKey(key)))
		}
	}
	most := int(w.x.limits.GetValueBytes())
	if key, size := k.Longest(w.x.hold.subtask, s.Id, int(nearPart*float64(most))); size > 0 {
		what, counts := "the value", "; a whole list or map counts as one value: keep less in it, or use a longer key"
		if of, _, _, entry := keyedstate.SplitRow(key); entry {
			key, what, counts = of, "an entry of the list or map", ": keep less in it"
		}
		tell("value", fmt.Sprintf("%s of the key %s uses %d of the %d bytes allowed%s", what, keyedstate.ShowKey(key), size, most, counts))
	}
	return notices
}

// nearState identifies a warning that was already sent.
type nearState struct {
	state uint32
	what  string
}
