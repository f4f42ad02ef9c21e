package workingcopy

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// timerHost has what a host was sent of a state of timers, and answers from what it has applied.
type timerHost struct {
	frames []map[Timer]bool
}

func (h *timerHost) at(n int) map[Timer]bool {
	all := map[Timer]bool{}
	for _, f := range h.frames[:n] {
		for timer, set := range f {
			if set {
				all[timer] = true
			} else {
				delete(all, timer)
			}
		}
	}
	return all
}

// answer returns a page of the timers behind frame n.
func (h *timerHost) answer(n int, q *holdfastv1.DueTimers, most int) *holdfastv1.Timers {
	out := &holdfastv1.Timers{}
	sorted := slices.SortedFunc(maps.Keys(h.at(n)), Timer.compare)
	for _, timer := range sorted {
		if timer.raw <= string(q.GetAfter()) {
			continue
		}
		if len(out.GetLengths()) == most || timer.Time() > q.GetUntilMs() {
			out.NextMs = new(timer.Time())
			break
		}
		out.Lengths, out.Timers = append(out.GetLengths(), uint32(len(timer.raw))), append(out.GetTimers(), timer.raw...)
	}
	return out
}

// timerModel is a program with timers, whose host is at any distance behind it.
type timerModel struct {
	store  *Store
	timers *Timers
	host   timerHost
	acked  int
	// truth is which timers there are; cut is what a checkpoint has to have of them, nil for none.
	truth, cut map[Timer]bool
	now        int64
	firing     bool
	last       Timer
}

func (m *timerModel) set(t *rapid.T) {
	timer := m.store.NewTimer(0, rapid.Int64Range(-3, 20).Draw(t, "time"), []byte(rapid.SampledFrom([]string{"", "a", "bb"}).Draw(t, "key")), "")
	set := rapid.Bool().Draw(t, "set")
	undone := rapid.Bool().Draw(t, "undone")
	if undone {
		m.store.Begin()
		defer m.store.Undo()
	}
	m.timers.Set(timer, set)
	if undone {
		m.ack(t)
		return
	}
	if set {
		m.truth[timer] = true
		if m.firing && timer.compare(m.last) < 0 {
			m.last = timer // it may come before those that have fired
		}
	} else {
		delete(m.truth, timer)
	}
}

func (m *timerModel) flush(t *rapid.T) {
	f := m.store.NextFrame(uint64(len(m.host.frames)+1), rapid.IntRange(1, 200).Draw(t, "bytes"))
	defer m.checkCut(t)
	if f == nil {
		return
	}
	frame := map[Timer]bool{}
	for _, sec := range f.Sections {
		keys := string(sec.GetKeys())
		for i, n := range sec.GetKeyLengths() {
			timer, ok := readTimer(0, keys[:n])
			if !ok {
				t.Fatal("a flush has no timer")
			}
			frame[timer], keys = sec.GetOps()[i] == byte(statevalue.OpPut), keys[n:]
		}
	}
	m.host.frames = append(m.host.frames, frame)
}

// checkCut compares what the host has once the seal has left, and once everything has.
func (m *timerModel) checkCut(t *rapid.T) {
	if got := m.host.at(len(m.host.frames)); !m.store.Dirty() && (!maps.Equal(got, m.truth) || m.store.UnflushedBytes() != 0) {
		t.Fatalf("the host has %v, and there are %v; %d bytes are to be flushed", got, m.truth, m.store.UnflushedBytes())
	}
	if m.cut != nil && m.store.SealDone() {
		if got := m.host.at(len(m.host.frames)); !maps.Equal(got, m.cut) {
			t.Fatalf("the checkpoint has %v, the cut had %v", got, m.cut)
		}
		m.store.EndSeal()
		m.cut = nil
	}
}

func (m *timerModel) ack(t *rapid.T) {
	m.acked = rapid.IntRange(m.acked, len(m.host.frames)).Draw(t, "acked")
	m.store.Ack(uint64(m.acked))
}

func (m *timerModel) fire(t *rapid.T) {
	if !m.firing {
		m.now += rapid.Int64Range(0, 5).Draw(t, "later")
		m.timers.Reach(m.now)
		m.firing, m.last = true, Timer{}
	}
	for range rapid.IntRange(1, 4).Draw(t, "fire") {
		if q := m.timers.Question(); q != nil {
			applied := rapid.IntRange(m.acked, len(m.host.frames)).Draw(t, "applied")
			require.NoError(t, m.timers.Answer(m.host.answer(applied, q.GetDue(), rapid.IntRange(1, 3).Draw(t, "page")), q.GetDue().GetUntilMs()))
			continue
		}
		timer, ok := m.timers.PopDue()
		switch {
		case !ok && m.timers.Question() != nil:
			continue
		case !ok:
			for timer := range m.truth {
				if timer.Time() <= m.now {
					t.Fatalf("%d has not fired at %d", timer.Time(), m.now)
				}
			}
			m.firing = false
			return
		}
		if !m.truth[timer] || timer.Time() > m.now {
			t.Fatalf("the timer of %d fires at %d, and it is set: %v", timer.Time(), m.now, m.truth[timer])
		}
		if timer.compare(m.last) < 0 {
			t.Fatalf("the timer of %d fires after that of %d", timer.Time(), m.last.Time())
		}
		m.last = timer
		delete(m.truth, timer)
	}
}

func TestTimers_FireOnceAndInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(Options{MaxBytes: 1 << 20})
		m := &timerModel{store: s, timers: s.Timers(1), truth: map[Timer]bool{}, now: -3}
		t.Repeat(map[string]func(*rapid.T){
			"set": m.set, "flush": m.flush, "ack": m.ack, "fire": m.fire,
			"seal": func(*rapid.T) {
				s.Seal()
				m.cut = maps.Clone(m.truth)
				if s.SealDone() {
					s.EndSeal()
					m.cut = nil
				}
			},
			"dissolve": func(*rapid.T) {
				if m.cut != nil {
					s.Dissolve()
					m.cut = nil
				}
			},
		})
	})
}

// What has fired before a flush costs the host nothing, and a timer that is set again and again leaves once.
func TestTimers_OnlyWhatIsLeftIsFlushed(t *testing.T) {
	s := New(Options{MaxBytes: 1 << 20})
	timers := s.Timers(1)
	timers.Reach(0)
	require.NoError(t, timers.Answer(&holdfastv1.Timers{}, 0))
	for i := range 100 {
		timers.Set(s.NewTimer(0, 5, fmt.Append(nil, i), ""), true)
		timers.Set(s.NewTimer(0, 6, nil, ""), true)
	}
	timers.Reach(5)
	fired := 0
	for _, ok := timers.PopDue(); ok; _, ok = timers.PopDue() {
		fired++
	}
	if f := s.NextFrame(1, 1<<20); fired != 100 || len(f.Sections[0].GetOps()) != 1 || s.Dirty() {
		t.Errorf("%d timers have fired, and the flush has %v", fired, f.Sections)
	}
}

// A timer that is moved again and again costs the host nothing for the times that have passed before a flush.
func TestTimers_PassedDeletionsAreNotFlushed(t *testing.T) {
	s := New(Options{MaxBytes: 1 << 20})
	timers := s.Timers(1)
	timers.Reach(0)
	require.NoError(t, timers.Answer(&holdfastv1.Timers{}, 0))
	for at := range int64(100) {
		timers.Set(s.NewTimer(0, at+1, nil, ""), false)
		timers.Set(s.NewTimer(0, at+2, nil, ""), true)
	}
	if s.Pending() != 101 {
		t.Errorf("100 moves have left %d changes, want one for each of the 101 times", s.Pending())
	}
	timers.Reach(100)
	if timer, ok := timers.PopDue(); ok {
		t.Errorf("the deleted timer of %d fires", timer.Time())
	}
	if f := s.NextFrame(1, 1<<20); len(f.Sections[0].GetOps()) != 1 || s.Dirty() {
		t.Errorf("the flush has %v, want only the last timer", f.Sections)
	}
}

func TestTimer_IsItsKey(t *testing.T) {
	timer := New(Options{}).NewTimer(0, -2, []byte("key"), "name")
	const want = "\xff\xfeHFT\xcb\x2e\x91\x7f\xff\xff\xff\xff\xff\xff\xfe\x00\x03keyname"
	if timer.raw != want || timer.Time() != -2 || timer.Key() != "key" || timer.Name() != "name" {
		t.Errorf("%q %d %q %q", timer.raw, timer.Time(), timer.Key(), timer.Name())
	}
	for _, raw := range []string{"", want[:17], want[:20], "x" + want[1:]} {
		if _, ok := readTimer(0, raw); ok {
			t.Errorf("%q is taken for a timer", raw)
		}
	}
}

// A million timers of a million keys fire, as they do at the end of an hour.
func BenchmarkTimers(b *testing.B) {
	const keys, page = 1 << 20, 1 << 16
	maker := New(Options{})
	var pages []*holdfastv1.Timers
	for i := range keys {
		if i%page == 0 {
			pages = append(pages, &holdfastv1.Timers{NextMs: new(int64(7))})
		}
		p, timer := pages[i/page], maker.NewTimer(0, 7, fmt.Appendf(nil, "key-%07d", i), "")
		p.Lengths, p.Timers = append(p.Lengths, uint32(len(timer.raw))), append(p.Timers, timer.raw...)
	}
	pages[len(pages)-1].NextMs = nil
	for b.Loop() {
		s := New(Options{MaxBytes: 1 << 30})
		timers, fired, seq := s.Timers(1), 0, uint64(0)
		timers.Reach(7)
		for _, p := range pages {
			require.NoError(b, timers.Answer(p, 7))
			for _, ok := timers.PopDue(); ok; _, ok = timers.PopDue() {
				fired++
			}
			for f := s.NextFrame(seq+1, 192<<10); f != nil; f = s.NextFrame(seq+1, 192<<10) {
				seq++
				s.Ack(seq)
			}
			timers.PopDue()
		}
		if fired != keys {
			b.Fatalf("%d have fired", fired)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/keys, "ns/timer")
}
