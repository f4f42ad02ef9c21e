//go:build full

package protocol

import (
	"fmt"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// barrier begins checkpoint n.
func (r *rig) barrier(n uint64, then ...holdfastv1.BarrierThen) {
	b := &holdfastv1.Barrier{FencingToken: r.token, CheckpointId: n, Kind: holdfastv1.CheckpointKind_CHECKPOINT_KIND_CHECKPOINT}
	if len(then) > 0 {
		b.Then, b.Kind = then[0], holdfastv1.CheckpointKind_CHECKPOINT_KIND_SAVEPOINT
	}
	r.barriers[n] = true
	r.send(&holdfastv1.HostMessage_Barrier{Barrier: b})
}

// passes waits for BarrierPassed.
func (r *rig) passes(n uint64) {
	r.t.Helper()
	r.await(fmt.Sprintf("BarrierPassed{%d}", n), func() bool { return r.passed[n] })
}

// cuts waits for CheckpointReady, which is checked when it comes, and for the cut behind
// so many records of partition 0.
func (r *rig) cuts(n uint64, records int64) {
	r.t.Helper()
	r.await(fmt.Sprintf("CheckpointReady{%d}", n), func() bool { return r.ready[n] != nil })
	for _, p := range r.ready[n].GetPositions() {
		if p.GetPartition() == 0 && p.GetNextOffset() != records {
			r.fail("6.1", "the cut of checkpoint %d is at offset %d, want %d", n, p.GetNextOffset(), records)
		}
	}
}

// complete tells that a checkpoint is decided.
func (r *rig) complete(n uint64) {
	r.completed[n] = true
	r.stream.Complete(r.token, n)
}

// checkReady compares a cut with the records before it (rules 6.1 to 6.3).
func (r *rig) checkReady(m *holdfastv1.CheckpointReady) {
	r.t.Helper()
	n := m.GetCheckpointId()
	switch {
	case !r.barriers[n]:
		r.fail("6.1", "CheckpointReady{%d} without its Barrier", n)
	case !r.passed[n]:
		r.fail("6.1", "CheckpointReady{%d} came before BarrierPassed{%d}", n, n)
	case r.ready[n] != nil:
		r.fail("6.3", "CheckpointReady{%d} came twice", n)
	}
	for older := range r.ready {
		if older > n {
			r.fail("6.3", "CheckpointReady{%d} follows that of %d", n, older)
		}
	}
	r.ready[n] = m
	if m.GetDeclined() != nil {
		return
	}
	r.checkPositions("6.2", m.GetPositions())
	r.checkState(fmt.Sprintf("checkpoint %d", n), m.GetPositions())
	r.checkOperatorStates("6.9", m.GetPositions(), m.GetOperatorStates())
	r.checkCrossed(m)
	r.checkTimes(m)
}

// checkPositions: every split of the subtask is there once.
func (r *rig) checkPositions(rule string, positions []*holdfastv1.Position) {
	r.t.Helper()
	var got, want []string
	for _, p := range positions {
		got = append(got, fmt.Sprintf("%s[%d]", p.GetTopic(), p.GetPartition()))
	}
	for _, s := range r.splits {
		want = append(want, fmt.Sprintf("%s[%d]", s.GetTopic(), s.GetPartition()))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		r.fail(rule, "the positions are of the splits %v, and the subtask has %v", got, want)
	}
}

// checkState compares the state that the host has now with the records before positions.
func (r *rig) checkState(what string, positions []*holdfastv1.Position) {
	r.t.Helper()
	d := r.descriptor()
	if d == nil {
		return
	}
	want := map[string]string{}
	for cell, n := range r.counted(positions) {
		want[cell] = stored(d, n)
	}
	if diff := difference(d, r.state, want); diff != "" {
		r.fail("6.2", "%s is cut at %v, and the state is not that of the records before it: %s", what, offsets(positions), diff)
	}
}

// counted returns the records of each cell before positions.
func (r *rig) counted(positions []*holdfastv1.Position) map[string][]string {
	if r.onlySends() {
		return nil // another subtask counts
	}
	all := count(slices.Concat(r.begin.counted, r.in.records[:r.in.cut]), nil)
	for _, p := range positions {
		records := r.broker.records[p.GetPartition()]
		from := r.startOf(p.GetPartition())
		to := p.GetNextOffset()
		if to < from || to > int64(len(records)) {
			r.fail("6.2", "the position of %s[%d] is %d, and it has the offsets %d to %d", p.GetTopic(), p.GetPartition(), to, from, len(records))
		}
		var keyGroup *uint32
		if r.coPartitioned() {
			keyGroup = new(p.GetPartition())
		}
		for cell, more := range count(records[from:to], keyGroup) {
			all[cell] = append(all[cell], more...)
		}
	}
	return all
}

// startOf returns where the attempt began to read a partition.
func (r *rig) startOf(partition uint32) int64 {
	for _, s := range r.splits {
		if s.GetPartition() == partition {
			return s.GetStartOffset()
		}
	}
	return 0
}

func offsets(positions []*holdfastv1.Position) (out []int64) {
	for _, p := range positions {
		out = append(out, p.GetNextOffset())
	}
	return out
}
