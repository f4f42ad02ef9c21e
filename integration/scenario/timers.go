package scenario

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// DueTimers sets timers, asks for those that are due at once, before the flush is acknowledged, and deletes them. A savepoint has
// what is left, and so has a job that begins from it on another backend, co-partitioned on two subtasks.
func DueTimers(t *testing.T, c *harness.Cluster, backend, next string) {
	for _, coPartitioned := range []bool{false, true} {
		t.Run(fmt.Sprintf("co-partitioned %t", coPartitioned), func(t *testing.T) {
			j := newTimersJob(t, c, backend, coPartitioned, 1, nil)
			s := j.assigned()
			s.keepAlive()
			left, seq := dueTimers(s)
			operation := c.BeginSavepoint(j.id, c.CheckpointDir("savepoints"))
			s.barrier(operation.CheckpointId)
			s.answerBarrier(seq+1, operation.CheckpointId, 1)
			path := c.WaitOperation(operation.OperationId).Checkpoint.SavepointPath
			for _, of := range [][]string{{"--savepoint", path}, {j.id}} {
				showsTimer(t, c, left, of...)
			}
			if !coPartitioned {
				restored := newTimersJob(t, c, next, false, 1, &holdfastv1.RestoreFrom{Path: path}).assigned()
				restored.expectDue(&holdfastv1.DueTimers{UntilMs: new(left.TimeMs)}, none, left)
				return
			}
			for _, s := range newTimersJob(t, c, next, true, 2, &holdfastv1.RestoreFrom{Path: path}).twoSlots() {
				s.expectDue(&holdfastv1.DueTimers{UntilMs: new(left.TimeMs)}, none, left)
			}
		})
	}
}

func newTimersJob(t *testing.T, c *harness.Cluster, backend string, coPartitioned bool, slots int, from *holdfastv1.RestoreFrom) *rawJob {
	t.Helper()
	cfg := harness.FlusherConfig{Job: harness.RandomName("timers"), StateBackend: backend, Slots: slots, CoPartitioned: coPartitioned, Partitions: 2, CheckpointMs: 3_600_000}
	if backend != "memory" {
		cfg.Directory = c.CheckpointDir("timers")
	}
	spec := cfg.Spec()
	spec.Operators[1].States[0] = &holdfastv1.StateDescriptor{Name: "$event-time", Kind: holdfastv1.StateKind_STATE_KIND_TIMERS, Type: "bytes"}
	id, err := c.SubmitFrom(spec, from)
	if err != nil {
		t.Fatal(err)
	}
	return &rawJob{t: t, c: c, config: cfg, id: id}
}

// showsTimer looks for a timer on the command line.
func showsTimer(t *testing.T, c *harness.Cluster, want keyedstate.Timer, of ...string) {
	t.Helper()
	row := fmt.Sprintf(`(?m)^%s\s+%s\s+%s\s*`, time.UnixMilli(want.TimeMs).UTC().Format("2006-01-02T15:04:05.000Z"), want.Key, want.Name)
	for command, end := range map[string]string{"list": "the watermark$", "scan": "$"} {
		if out := c.CommandLine().Must(append([]string{"state", command}, of...)...); !regexp.MustCompile(row + end).MatchString(out) {
			t.Errorf("state %s %q prints %q", command, of, out)
		}
	}
}

// dueTimers returns the timer that is left, and the number of the last flush.
func dueTimers(s *rawSlot) (left keyedstate.Timer, flushed uint64) {
	seq := uint64(0)
	change := func(op holdfastv1.FlushOp, timers ...keyedstate.Timer) {
		seq++
		s.send(s.flush(seq, func(f *holdfastv1.Flush, sec *holdfastv1.FlushSection) {
			var sections []*holdfastv1.FlushSection
			for _, group := range s.groups() {
				sec := &holdfastv1.FlushSection{StateId: sec.StateId, KeyGroup: group}
				for _, timer := range timers {
					key := keyedstate.TimerKey(nil, timer)
					sec.Ops, sec.ValueLengths = append(sec.Ops, byte(op)), append(sec.ValueLengths, 0)
					sec.Keys, sec.KeyLengths = append(sec.Keys, key...), append(sec.KeyLengths, uint32(len(key)))
				}
				sections = append(sections, sec)
			}
			f.Sections = sections
		}))
	}
	at := func(ms int64, key, name string) keyedstate.Timer {
		return keyedstate.Timer{TimeMs: ms, Key: []byte(key), Name: []byte(name)}
	}
	first, second, third, later := at(-5, "b", ""), at(10, "a", ""), at(10, "a", "window"), at(1<<60, "c", "")
	change(holdfastv1.FlushOp_FLUSH_OP_PUT, later, third, second, first)
	s.expectDue(&holdfastv1.DueTimers{UntilMs: new(int64(10))}, later.TimeMs, first, second, third)
	s.expectDue(&holdfastv1.DueTimers{UntilMs: new(int64(-6))}, first.TimeMs)
	s.expectDue(&holdfastv1.DueTimers{UntilMs: new(int64(10)), Limit: 1}, second.TimeMs, first)
	s.expectDue(&holdfastv1.DueTimers{After: keyedstate.TimerKey(nil, first)}, later.TimeMs, second, third) // by the host's clock
	change(holdfastv1.FlushOp_FLUSH_OP_DELETE, first, second, later)
	s.expectDue(&holdfastv1.DueTimers{UntilMs: new(int64(1 << 62))}, none, third)
	return third, seq
}

// groups returns the key groups of a co-partitioned subtask, or none.
func (s *rawSlot) groups() (out []*uint32) {
	if !s.assign.CoPartitioned {
		return []*uint32{nil}
	}
	for g := s.assign.KeyGroupStart; g < s.assign.KeyGroupEnd; g++ {
		out = append(out, new(g))
	}
	return out
}

// none is the time of no timer.
const none = -1 << 62

func (s *rawSlot) expectDue(q *holdfastv1.DueTimers, next int64, want ...keyedstate.Timer) {
	s.job.t.Helper()
	s.send(s.get(func(_ *holdfastv1.Get, k *holdfastv1.KeySection) {
		*k = holdfastv1.KeySection{StateId: k.StateId, Due: q}
	}))
	m := s.await("timers", func(m *holdfastv1.HostMessage) bool { return m.GetValues() != nil })
	got := m.GetValues().Sections[0].Timers
	var shown, wanted []string
	keys := got.Timers
	for i, n := range got.Lengths {
		timer, _ := keyedstate.SplitTimer(keys[:n])
		keys = keys[n:]
		text := timer.String()
		if s.assign.CoPartitioned {
			text += fmt.Sprint(" of ", got.KeyGroups[i])
		}
		shown = append(shown, text)
	}
	for _, timer := range want {
		for _, g := range s.groups() {
			text := timer.String()
			if g != nil {
				text += fmt.Sprint(" of ", *g)
			}
			wanted = append(wanted, text)
		}
	}
	if nextMs := got.NextMs; !slices.Equal(shown, wanted) || nextMs == nil != (next == none) || nextMs != nil && *nextMs != next {
		s.job.t.Errorf("%v: timers %q, next %v; want %q, next %d", q, shown, got.NextMs, wanted, next)
	}
}
