package exchange

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

const (
	hash      = holdfastv1.Partitioning_PARTITIONING_HASH
	rebalance = holdfastv1.Partitioning_PARTITIONING_REBALANCE
	broadcast = holdfastv1.Partitioning_PARTITIONING_BROADCAST
	forward   = holdfastv1.Partitioning_PARTITIONING_FORWARD

	testGroups = 16
	testEpoch  = 7
)

// fakeClient notes what comes.
type fakeClient struct {
	mu       sync.Mutex
	inputs   []*holdfastv1.Input
	answered uint64
	aligned  []uint64
	failed   *holdfastv1.Error
	marks    []watermark.Mark
}

func (c *fakeClient) do(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}
func (c *fakeClient) Input(m *holdfastv1.Input)  { c.do(func() { c.inputs = append(c.inputs, m) }) }
func (c *fakeClient) Answered(through uint64)    { c.do(func() { c.answered = through }) }
func (c *fakeClient) CutDue(n uint64)            { c.do(func() { c.aligned = append(c.aligned, n) }) }
func (c *fakeClient) Failed(e *holdfastv1.Error) { c.do(func() { c.failed = e }) }
func (c *fakeClient) Watermark(m watermark.Mark) {
	c.do(func() { c.marks = append(c.marks, m) })
}
func (c *fakeClient) newest() uint64 { return uint64(len(c.inputs)) }
func (c *fakeClient) isAligned(n uint64) (is bool) {
	c.do(func() { is = slices.Contains(c.aligned, n) })
	return is
}

// values are those of all records that came, in order.
func (c *fakeClient) values() string {
	var out []string
	for _, m := range c.inputs {
		at := 0
		for _, l := range m.Batch.ValueLengths {
			out = append(out, string(m.Batch.Values[at:at+bytesOf(l)]))
			at += bytesOf(l)
		}
		if m.Last {
			out = append(out, "last")
		}
	}
	return strings.Join(out, " ")
}

// batchOf has a record for each "key=value"; without "=", the key is null.
func batchOf(records ...string) *holdfastv1.OutputBatch {
	b := &holdfastv1.OutputBatch{}
	for i, r := range records {
		key, value, keyed := strings.Cut(r, "=")
		if !keyed {
			b.KeyLengths, value = append(b.KeyLengths, 0), key
		} else {
			b.KeyLengths, b.Keys = append(b.KeyLengths, uint32(len(key)+1)), append(b.Keys, key...)
		}
		b.ValueLengths, b.Values = append(b.ValueLengths, uint32(len(value)+1)), append(b.Values, value...)
		b.TimestampsMs = append(b.TimestampsMs, int64(i))
	}
	return b
}

// subtask is a port with its client.
type subtask struct {
	*Port
	*fakeClient
	t   *testing.T
	seq uint64
}

func (s *subtask) emit(records ...string) { s.emitBatch(batchOf(records...)) }

func (s *subtask) emitBatch(b *holdfastv1.OutputBatch) {
	s.t.Helper()
	s.seq++
	if e := s.Emit(s.seq, 1, b); e != nil {
		s.t.Fatal(e)
	}
	synctest.Wait()
}

// processed is an answer of a client that has processed all that came.
func (s *subtask) processed() {
	s.t.Helper()
	synctest.Wait()
	if e := s.Processed(s.newest()); e != nil {
		s.t.Fatal(e)
	}
	synctest.Wait()
}

// passed is that of one that was sent Barrier, and has processed everything.
func (s *subtask) passed(n uint64) {
	s.t.Helper()
	synctest.Wait()
	at := s.newest() + 1
	if s.in == nil {
		at = 0
	}
	if e := s.Passed(n, at, 0); e != nil {
		s.t.Fatal(e)
	}
	synctest.Wait()
}

func (s *subtask) wants(what string, got, want any) {
	s.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// region is senders and targets that an edge connects.
type region struct {
	net              *network
	senders, targets []*subtask
	onTarget         coordinator.EdgeView // as targets see it
	toTarget         coordinator.EdgeView
	atLeastOnce      bool
	eventTime        bool
	t                *testing.T
}

// testRegion runs a test on senders on nodes "a" and "b" in turns, and targets on "a", whose ports are open.
func testRegion(t *testing.T, senders, targets int, p holdfastv1.Partitioning, atLeastOnce bool, test func(r *region)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r := &region{net: newNetwork(ctx, "a", "b"), t: t, atLeastOnce: atLeastOnce}
		r.onTarget = coordinator.EdgeView{ID: 1, OperatorUID: "count", FromUID: "read", Partitioning: p, KeyGroups: testGroups}
		r.toTarget = r.onTarget
		for i := range senders {
			r.onTarget.Subtasks = append(r.onTarget.Subtasks, coordinator.EdgeSubtask{ID: uint64(10 + i), NodeID: string(rune('a' + i%2))})
		}
		for i := range targets {
			r.toTarget.Subtasks = append(r.toTarget.Subtasks, coordinator.EdgeSubtask{
				ID: uint64(20 + i), NodeID: "a", KeyGroupStart: uint32(i * testGroups / targets), KeyGroupEnd: uint32((i + 1) * testGroups / targets)})
		}
		for i := range senders {
			r.senders = append(r.senders, r.openSender(i, testEpoch))
		}
		for i := range targets {
			r.targets = append(r.targets, r.openTarget(i, testEpoch))
		}
		test(r)
		for _, s := range append(r.senders, r.targets...) {
			s.Close()
		}
		for _, x := range r.net.nodes {
			x.Sweep(func(uint64) uint64 { return 1 << 40 })
		}
		synctest.Wait()
		r.net.empty(t)
	})
}

func (r *region) openSender(i int, epoch uint64) *subtask {
	s := &subtask{fakeClient: &fakeClient{}, t: r.t}
	me := r.onTarget.Subtasks[i]
	s.Port = r.net.nodes[me.NodeID].Open(Assignment{Subtask: me.ID, Epoch: epoch, Index: uint32(i), AtLeastOnce: r.atLeastOnce, Outputs: []coordinator.EdgeView{r.toTarget}}, s.fakeClient)
	s.Begin()
	return s
}

func (r *region) openTarget(i int, epoch uint64) *subtask {
	s := &subtask{fakeClient: &fakeClient{}, t: r.t}
	me := r.toTarget.Subtasks[i]
	s.Port = r.net.nodes[me.NodeID].Open(Assignment{Subtask: me.ID, Epoch: epoch, Index: uint32(i), AtLeastOnce: r.atLeastOnce, EventTime: r.eventTime, Inputs: []coordinator.EdgeView{r.onTarget}}, s.fakeClient)
	s.Begin()
	return s
}

func TestX2_FramesOfAnEpochToComeWait(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		next := r.openSender(1, testEpoch+1)
		next.emit("k=new")
		r.senders[1].emit("k=old")
		r.targets[0].wants("before the entry", r.targets[0].values(), "old")
		r.targets[0].Close()
		target := r.openTarget(0, testEpoch+1)
		synctest.Wait()
		target.wants("after it", target.values(), "new")
		next.wants("answers", next.answered, 1)
		r.senders[0].emit("k=late")
		target.wants("frames of the old epoch", target.values(), "new")
		next.Close()
		target.Close()
	})
}

func TestX2_SentAgainIsOnce(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		s, target := r.senders[1], r.targets[0] // on another node
		var want []string
		for i := range 20 {
			v := fmt.Sprint(i)
			want = append(want, v)
			if e := s.Emit(uint64(i+1), 1, batchOf("k="+v)); e != nil {
				t.Fatal(e)
			}
			if i%3 == 0 {
				r.net.breakOne()
			}
			if i%5 == 0 {
				target.processed()
			}
		}
		for range 20 {
			target.processed()
			sleep()
		}
		target.wants("records", target.values(), strings.Join(want, " "))
		s.wants("answers", s.answered, 20)
	})
}

func TestX2_WhatIsOverIsSwept(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		next := r.openSender(0, testEpoch+1)
		next.emit("k=v")
		x := r.net.nodes["a"]
		x.Sweep(func(uint64) uint64 { return testEpoch + 1 })
		next.wants("early, while the entry is the newest", len(x.early), 1)
		x.Sweep(func(uint64) uint64 { return testEpoch + 2 })
		next.wants("early, after it", len(x.early), 0)
		next.Close()
	})
}

func TestX3_NothingGoesBeforeBegin(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		r.targets[0].Close()
		c := &fakeClient{}
		p := r.net.nodes["a"].Open(Assignment{Subtask: 20, Epoch: testEpoch + 1, Inputs: []coordinator.EdgeView{r.onTarget}}, c)
		s := r.openSender(0, testEpoch+1)
		s.emit("k=v")
		s.wants("before Begin", c.values(), "")
		p.Begin()
		synctest.Wait()
		s.wants("after it", c.values(), "v")
		p.Close()
		s.Close()
	})
}

func TestX3_LateStreamTakesNothing(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		target, sender := r.openTarget(0, testEpoch+2), r.openSender(0, testEpoch+2)
		late := r.openTarget(0, testEpoch+1)
		sender.emit("k=v")
		target.wants("records of the newer attempt", target.values(), "v")
		late.wants("records of the older one", late.values(), "")
		for _, s := range []*subtask{late, sender, target} {
			s.Close()
		}
	})
}

func TestX4_BarrierIsAfterTheOutputBeforeIt(t *testing.T) {
	testRegion(t, 1, 2, hash, false, func(r *region) {
		r.senders[0].emit("a=1", "b=2", "c=3", "d=4", "e=5", "f=6")
		r.senders[0].passed(1)
		r.senders[0].emit("a=late", "b=late", "c=late", "d=late", "e=late", "f=late")
		for _, target := range r.targets {
			target.wants("aligned before the output is processed", target.isAligned(1), false)
			target.processed()
			target.wants("aligned", target.isAligned(1), true)
			target.wants("a record after the barrier came", strings.Contains(target.values(), "late"), false)
			target.passed(1)
			target.wants("a record after the barrier came", strings.Contains(target.values(), "late"), true)
		}
	})
}

func TestX5_AnswersAreHeldBack(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		big := "k=" + strings.Repeat("x", 300<<10)
		for range 20 {
			a.emit(big)
		}
		if a.answered == 0 || a.answered > uint64(defaultLimits.queueBytes/(300<<10)+1) {
			t.Fatalf("%d messages of 300 kB are answered, and nothing is processed", a.answered)
		}
		b.emit("k=v")
		b.wants("answers without room", b.answered, 0)
		// A barrier needs no room, and is not before the others.
		a.passed(1)
		b.passed(1)
		if got := len(target.inputs); got > defaultLimits.maxInHand {
			t.Fatalf("the client was sent %d inputs", got)
		}
		for range 30 {
			target.processed()
		}
		a.wants("answers", a.answered, 20)
		b.wants("answers", b.answered, 1)
		target.wants("aligned", target.isAligned(1), true)
		if c := a.Counters(); c.WithoutRoom != 0 || c.RecordsOut != 20 {
			t.Errorf("counters %+v in a time that stands still", c)
		}
	})
}

func TestX6_OthersPassWhatIsHeld(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.emit("k=a1")
		a.passed(1)
		a.emit("k=a2")
		b.emit("k=b1")
		target.processed()
		target.wants("before the barrier of b", target.values(), "a1 b1")
		b.passed(1)
		b.emit("k=b2")
		target.processed()
		target.wants("aligned", target.aligned, []uint64{1})
		target.wants("at the cut", target.values(), "a1 b1")
		target.passed(1)
		target.wants("after it", target.values(), "a1 b1 a2 b2")
	})
}

func TestX7_ProcessedAndNotOnlySent(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s, target := r.senders[0], r.targets[0]
		s.emit("k=1")
		s.passed(1)
		target.wants("aligned", target.isAligned(1), false)
		target.processed()
		target.wants("aligned", target.isAligned(1), true)
		if e := target.Passed(1, 1, 0); e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_PROTOCOL_VIOLATION {
			t.Errorf("a cut before a processed record: %v", e)
		}
		if e := target.Passed(1, 3, 0); e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_PROTOCOL_VIOLATION {
			t.Errorf("a cut after an input that never came: %v", e)
		}
		if e := target.Processed(2); e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_PROTOCOL_VIOLATION {
			t.Errorf("an answer to an input that never came: %v", e)
		}
	})
}

func TestX9_NewerBarrierEndsTheOlder(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.passed(1)
		a.emit("k=a1")
		a.passed(2) // 1 was aborted
		a.emit("k=a2")
		target.processed()
		target.wants("released", target.values(), "a1")
		b.passed(1)
		b.emit("k=b1")
		target.processed()
		target.wants("an older barrier holds nothing", target.values(), "a1 b1")
		target.Decided(1)
		synctest.Wait()
		target.wants("word of the older one", target.values(), "a1 b1")
		b.passed(2)
		target.wants("aligned", target.aligned, []uint64{2})
		target.Decided(2)
		synctest.Wait()
		target.wants("decided", target.values(), "a1 b1 a2")
	})
}

func TestX10_AtLeastOnceHoldsNothing(t *testing.T) {
	testRegion(t, 2, 1, hash, true, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.passed(1)
		a.emit("k=a1")
		b.emit("k=b1")
		b.passed(1)
		target.wants("records", target.values(), "a1 b1")
		target.wants("aligned when the last barrier arrives", target.isAligned(1), false)
		target.processed()
		target.wants("aligned", target.aligned, []uint64{1})
		a.emit("k=a2")
		if e := target.Passed(1, 3, 0); e != nil { // a2 is not processed
			t.Error(e)
		}
	})
}

func TestX11_EndAndFinished(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		a, b, target := r.senders[0], r.senders[1], r.targets[0]
		a.emit("k=a1")
		a.End()
		b.End()
		synctest.Wait()
		target.wants("records", target.values(), "a1 last")
		a.passed(1)
		b.passed(1)
		target.wants("aligned", target.isAligned(1), false)
		if e := target.Processed(1); e != nil { // an answer to the last one is not needed
			t.Fatal(e)
		}
		synctest.Wait()
		target.wants("aligned", target.aligned, []uint64{1})
		target.passed(1)
		target.Decided(1)
		a.Finished()
		a.Close()
		synctest.Wait()
		b.passed(2)
		target.wants("a sender that has finished is no longer awaited", target.aligned, []uint64{1, 2})
		target.passed(2)
		target.Pending(3, 0)
		synctest.Wait()
		target.wants("one sender is left", target.aligned, []uint64{1, 2})
		b.Finished()
		b.Close()
		synctest.Wait()
		target.wants("all have finished", target.aligned, []uint64{1, 2, 3})
		target.Pending(4, 0)
		synctest.Wait()
		target.wants("the next one", target.aligned, []uint64{1, 2, 3, 4})
	})
}

func TestEmit_Partitionings(t *testing.T) {
	keys := []string{"a=1", "b=2", "c=3", "d=4", "e=5", "f=6", "g=7"}
	want := make([]string, 2)
	for _, k := range keys {
		to := keyedstate.KeyGroup([]byte(k[:1]), testGroups) / (testGroups / 2)
		want[to] = strings.TrimSpace(want[to] + " " + k[2:])
	}
	explicit := batchOf("1", "2", "3", "4")
	explicit.Partitions = []int32{1, -1, 0, -1}
	for _, c := range []struct {
		name string
		p    holdfastv1.Partitioning
		b    *holdfastv1.OutputBatch
		want []string
	}{
		{"Hash", hash, batchOf(keys...), want},
		{"Rebalance", rebalance, batchOf("1", "2", "3"), []string{"1 3", "2"}},
		{"Broadcast", broadcast, batchOf("1", "2"), []string{"1 2", "1 2"}},
		{"Forward", forward, batchOf("1", "2"), []string{"1 2", ""}},
		{"Explicit", broadcast, explicit, []string{"2 3 4", "1 2 4"}},
		{"Empty", hash, batchOf(), []string{"", ""}},
	} {
		t.Run(c.name, func(t *testing.T) {
			testRegion(t, 2, 2, c.p, false, func(r *region) {
				r.senders[0].emitBatch(c.b)
				for i, target := range r.targets {
					target.wants(fmt.Sprintf("target %d", i), target.values(), c.want[i])
				}
				r.senders[0].wants("answers", r.senders[0].answered, 1)
			})
		})
	}
}

func TestEmit_Refusals(t *testing.T) {
	short := batchOf("k=v")
	short.Values = nil
	foreign := batchOf("k=v")
	foreign.Partitions = []int32{2}
	headers := batchOf("k=v")
	headers.Topics = []uint32{0}
	for _, c := range []struct {
		name string
		b    *holdfastv1.OutputBatch
		want string
	}{
		{"NoBatch", nil, "batch is missing"},
		{"Lengths", short, "lengths add up"},
		{"NullKey", batchOf("v"), "the key of record 0 is null"},
		{"Partition", foreign, "record 0 is for subtask 2, but there are only 2"},
		{"Topics", headers, "only output for sinks"},
		{"TooLarge", batchOf("a=b", "k="+strings.Repeat("x", 4<<20)), "from operator read to count has"},
	} {
		t.Run(c.name, func(t *testing.T) {
			testRegion(t, 1, 2, hash, false, func(r *region) {
				if e := r.senders[0].Emit(1, 1, c.b); !strings.Contains(e.GetMessage(), c.want) {
					t.Errorf("got %q", e.GetMessage())
				}
			})
		})
	}
}

// A batch that fills a message goes in two frames, since a frame has more around it.
func TestEmit_FullMessage(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		half := strings.Repeat("x", 2<<20-50)
		r.senders[1].emit("k="+half, "k="+half)
		for range 3 {
			r.targets[0].processed()
		}
		r.senders[1].wants("bytes", len(r.targets[0].values()), 2*len(half)+1)
		r.senders[1].wants("answers", r.senders[1].answered, 1)
	})
}

// A session may say more of an attempt that it has just lost.
func TestPort_CallsAfterClose(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s, target := r.senders[0], r.targets[0]
		for range 8 {
			s.emit("k=" + strings.Repeat("x", 200<<10))
		}
		for _, p := range []*subtask{target, s} {
			p.Close()
			p.Begin()
			p.processed()
			p.passed(1)
			p.Pending(2, 0)
			p.Decided(2)
			p.End()
			p.Finished()
			p.Close()
		}
		s.emit("k=v")
		target.wants("inputs", len(target.inputs), defaultLimits.maxInHand)
	})
}

// A client that is slower than small frames come gets them in few inputs.
func TestInput_SmallFramesAreMerged(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s, target := r.senders[0], r.targets[0]
		var want []string
		for i := range 500 {
			want = append(want, fmt.Sprint(i))
			s.emit("k=" + want[i])
		}
		target.processed()
		target.wants("records", target.values(), strings.Join(want, " "))
		if len(target.inputs) > 10 {
			t.Errorf("500 records came in %d inputs", len(target.inputs))
		}
	})
}

// TestX5_TheWindowFollowsThePace has a client that takes a tenth of a second for a record, and then is quick.
func TestX5_TheWindowFollowsThePace(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		s, client := r.senders[0], r.targets[0]
		q := client.in
		q.limits, q.window = defaultLimits, defaultLimits.firstBytes
		done, waits := 0, 0
		process := func(takes time.Duration, inputs int) {
			for range inputs {
				for s.seq < s.answered+OutputsInFlight {
					s.emit(fmt.Sprintf("k=%d", s.seq))
				}
				waits = max(waits, int(s.seq)-done)
				records := len(client.inputs[q.processed].Batch.KeyLengths)
				time.Sleep(takes * time.Duration(records))
				done += records
				if e := client.Processed(q.processed + 1); e != nil {
					t.Fatal(e)
				}
				synctest.Wait()
			}
		}
		process(100*time.Millisecond, 100)
		if waits > 3*OutputsInFlight {
			t.Errorf("%d records wait before a function that takes 100 ms for each", waits)
		}
		process(time.Microsecond, 100)
		if q.room() < 16*defaultLimits.firstBytes {
			t.Errorf("the window is %d bytes though the function is quick", q.room())
		}
	})
}
