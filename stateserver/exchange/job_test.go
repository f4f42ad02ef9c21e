package exchange

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/testseed"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// TestExchange_RandomJobs runs jobs of sources, subtasks by key, and subtasks after those, on three nodes. Meanwhile streams break,
// checkpoints begin and are aborted, and the region is assigned again, with subtasks that hear of it late. Cuts are aligned or early,
// and jobs by key go on at another parallelism. All time is that of a bubble, so that slow subtasks cost nothing, and what is left running at the end fails the test.
func TestExchange_RandomJobs(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 10
	}
	for i := range seeds {
		seed := testseed.First() - 1 + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { newJob(t, seed).run() })
		})
	}
}

const (
	jobKeys  = 5
	jobNodes = 3
	faults   = 3 * time.Second
	patience = 10 * time.Minute
)

// record is the n-th of its source and key. Times rise in a source.
type record struct{ source, key, n, time int }

// tally is how many records of a source and a key there were, and the sum of their numbers.
type tally struct{ count, sum int }

// jobState is what a checkpoint has of a subtask.
type jobState struct {
	pos   int // of a source
	seen  map[[2]int]tally
	ended bool
	time  int64
	// flight is what was on its way to the subtask.
	flight *holdfastv1.InFlight
}

func (s jobState) clone() jobState {
	s.seen = maps.Clone(s.seen)
	return s
}

// job is a job, its log and its checkpoints.
type job struct {
	t           *testing.T
	net         *network
	ctx         context.Context
	sources     [][]record
	width       [3]int // subtasks of each level
	last        holdfastv1.Partitioning
	atLeastOnce bool

	mu       sync.Mutex
	rng      *rand.Rand
	epoch    uint64
	next     uint64 // checkpoint
	pending  uint64
	mayFly   int // at the cut of pending
	decided  uint64
	complete uint64
	acks     map[uint64]jobState
	finished map[uint64]jobState
	restore  map[uint64]jobState
	early    int // cuts with records in flight that restores began from
	workers  []*worker
	all      sync.WaitGroup
	done     chan struct{}
}

func newJob(t *testing.T, seed uint64) *job {
	j := &job{t: t, rng: rand.New(rand.NewPCG(seed, 1)), epoch: 100, finished: map[uint64]jobState{}, done: make(chan struct{})}
	j.atLeastOnce = seed%5 == 4
	j.last = []holdfastv1.Partitioning{hash, rebalance, broadcast, forward}[j.rng.IntN(4)]
	j.width = [3]int{1 + j.rng.IntN(3), 1 + j.rng.IntN(3), 1 + j.rng.IntN(3)}
	if j.last == forward {
		j.width[2] = j.width[1]
	}
	for i := range j.width[0] {
		var rs []record
		n := map[int]int{}
		for range j.rng.IntN(1500) {
			k := j.rng.IntN(jobKeys)
			n[k]++
			rs = append(rs, record{i, k, n[k], len(rs) + 1})
		}
		j.sources = append(j.sources, rs)
	}
	return j
}

func (j *job) run() {
	ctx, cancel := context.WithCancel(j.t.Context())
	defer cancel()
	j.ctx = ctx
	j.net = newNetwork(ctx, "a", "b", "c")
	j.net.slow = j.rng.IntN(3) > 0
	for _, x := range j.net.nodes {
		// Small enough that queues are often full.
		x.limits = limits{queueBytes: 4 << 10, maxInHand: 2, inHandBytes: 3 << 10, mergeBytes: 2 << 10, gatherBytes: 1 << 10, cutAfter: 5 * time.Millisecond}
	}
	pauses := rand.New(rand.NewPCG(j.rng.Uint64(), 2))
	j.mu.Lock()
	j.assign()
	j.mu.Unlock()
	start := time.Now()
	for ended := false; !ended; {
		select {
		case <-j.done:
			ended = true
		case <-time.After(time.Duration(pauses.IntN(20)) * time.Millisecond):
			j.disturb(time.Since(start) < faults)
		}
		if time.Since(start) > patience {
			j.mu.Lock()
			j.t.Fatalf("the job stands: epoch %d, checkpoint %d is pending, acks %v, finished %v", j.epoch, j.pending, j.acks, j.finished)
		}
	}
	j.check(j.finished, true)
	j.t.Logf("%d checkpoints; restores began from %d early cuts", j.next, j.early)
	j.all.Wait()
	time.Sleep(time.Second)
	synctest.Wait()
	for _, x := range j.net.nodes {
		x.Sweep(func(uint64) uint64 { return 1 << 40 })
	}
	synctest.Wait()
	j.net.empty(j.t)
}

// disturb does what happens to jobs.
func (j *job) disturb(faults bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.finished) == len(j.workers) {
		return
	}
	switch what := j.rng.IntN(15); {
	case what < 6 && faults:
		j.net.breakOne()
	case what == 6 && faults && !j.atLeastOnce:
		j.assign()
	case what == 7 && faults && j.pending > 0:
		j.decided, j.pending = j.pending, 0
	case j.pending == 0:
		j.next++
		j.pending, j.acks = j.next, map[uint64]jobState{}
		j.mayFly = []int{0, 4 << 10, coordinator.InFlightNoLimit, coordinator.InFlightNoLimit}[j.rng.IntN(4)]
	}
	for _, x := range j.net.nodes {
		go x.Sweep(j.epochOf)
	}
	j.tell()
}

func (j *job) epochOf(uint64) uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.epoch
}

// tell makes everybody look at the log, sooner or later. The caller holds mu.
func (j *job) tell() {
	for _, w := range j.workers {
		time.AfterFunc(time.Duration(j.rng.IntN(10))*time.Millisecond, w.follow)
	}
}

// assign assigns the region (rule X1). The caller holds mu.
func (j *job) assign() {
	j.epoch++
	if j.pending > 0 {
		j.decided, j.pending = j.pending, 0
	}
	j.finished = map[uint64]jobState{}
	for _, w := range j.workers {
		time.AfterFunc(time.Duration(j.rng.IntN(30))*time.Millisecond, func() { close(w.stop) })
	}
	j.workers = nil
	if j.last == hash {
		j.width[1], j.width[2] = 1+j.rng.IntN(3), 1+j.rng.IntN(3)
	}
	var levels [3][]coordinator.EdgeSubtask
	for l, n := range j.width {
		for i := range n {
			levels[l] = append(levels[l], coordinator.EdgeSubtask{
				ID: uint64(10*l + i + 1), NodeID: string(rune('a' + j.rng.IntN(jobNodes))),
				KeyGroupStart: uint32(i * testGroups / n), KeyGroupEnd: uint32((i + 1) * testGroups / n),
			})
		}
	}
	edge := func(l int, p holdfastv1.Partitioning, others []coordinator.EdgeSubtask) []coordinator.EdgeView {
		return []coordinator.EdgeView{{ID: uint32(l), Partitioning: p, KeyGroups: testGroups, Subtasks: others}}
	}
	partitionings := [3]holdfastv1.Partitioning{0, hash, j.last}
	for l, subtasks := range levels {
		flight := j.inFlight(l)
		for i, s := range subtasks {
			a := Assignment{
				Subtask: s.ID, Epoch: j.epoch, Index: uint32(i), AtLeastOnce: j.atLeastOnce, EventTime: true,
				Parallelism: uint32(len(subtasks)), KeyGroupStart: s.KeyGroupStart, KeyGroupEnd: s.KeyGroupEnd,
			}
			if l > 0 {
				a.Inputs = edge(l, partitionings[l], levels[l-1])
			}
			if l < 2 {
				a.Outputs = edge(l+1, partitionings[l+1], levels[l+1])
			}
			w := &worker{j: j, a: a, level: l, stop: make(chan struct{}), pokes: make(chan struct{}, 1), rng: rand.New(rand.NewPCG(j.rng.Uint64(), 1)), state: j.restored(l, s), flight: flight, giveUp: func() {}, time: watermark.None}
			w.slow = time.Duration(w.rng.IntN(3)) * time.Duration(w.rng.IntN(3)) * 100 * time.Microsecond
			j.workers = append(j.workers, w)
			x := j.net.nodes[s.NodeID]
			j.all.Add(1)
			time.AfterFunc(time.Duration(j.rng.IntN(20))*time.Millisecond, func() { w.run(x) })
		}
	}
	j.tell()
}

// inFlight returns what was on its way to the old subtasks of a level, by their indexes. The caller holds mu.
func (j *job) inFlight(level int) (out []*holdfastv1.InFlight) {
	for i := range 10 {
		if f := j.restore[uint64(10*level+i+1)].flight; len(f.GetRecords()) > 0 {
			out = append(out, f)
			j.early++
		}
	}
	return out
}

// restored returns the state with which a subtask begins: by key what the old ones had of its key groups. The caller holds mu.
func (j *job) restored(level int, s coordinator.EdgeSubtask) jobState {
	state := jobState{pos: j.restore[s.ID].pos, time: j.restoredTime(level, s), seen: map[[2]int]tally{}}
	if level == 0 || j.last != hash {
		maps.Copy(state.seen, j.restore[s.ID].seen)
		return state
	}
	for id, old := range j.restore {
		for k, t := range old.seen {
			if g := keyedstate.KeyGroup([]byte{byte(k[1])}, testGroups); int(id/10) == level && g >= s.KeyGroupStart && g < s.KeyGroupEnd {
				state.seen[k] = t
			}
		}
	}
	return state
}

// restoredTime returns the least of what the old subtasks had, from which this one has something. The caller holds mu.
func (j *job) restoredTime(level int, s coordinator.EdgeSubtask) int64 {
	if old, ok := j.restore[s.ID]; level == 0 && ok {
		return old.time
	}
	least := watermark.End
	for id, old := range j.restore {
		if int(id/10) == level {
			least = min(least, old.time)
		}
	}
	if least == watermark.End {
		return watermark.None
	}
	return least
}

// ack takes the state of a subtask at a cut.
func (j *job) ack(w *worker, checkpoint uint64, state jobState) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if w.a.Epoch == j.epoch && checkpoint == j.pending {
		j.acks[w.a.Subtask] = state
		j.tryComplete()
	}
}

// end notes that a subtask has finished, if it may.
func (j *job) end(w *worker) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if w.a.Epoch != j.epoch {
		return false
	}
	j.finished[w.a.Subtask] = w.state.clone()
	if len(j.finished) == len(j.workers) {
		close(j.done)
	} else if j.pending > 0 {
		j.tryComplete()
	}
	return true
}

// tryComplete completes the pending checkpoint if all have acked it. The caller holds mu.
func (j *job) tryComplete() {
	all := maps.Clone(j.finished)
	maps.Copy(all, j.acks)
	if len(all) < len(j.workers) {
		return
	}
	j.check(all, false)
	j.restore, j.complete, j.decided, j.pending = all, j.pending, j.pending, 0
	j.tell()
}

// check compares what came to subtasks, processed or in flight, with what those before them had sent at the same cut.
func (j *job) check(states map[uint64]jobState, end bool) {
	for i, all := range j.sources {
		at := states[uint64(i+1)].pos
		if end && at != len(all) {
			j.t.Errorf("source %d ended after %d of %d records", i, at, len(all))
		}
		sent := map[int]tally{}
		for _, r := range all[:at] {
			sent[r.key] = tally{sent[r.key].count + 1, sent[r.key].sum + r.n}
		}
		for l := 1; l < 3; l++ {
			times := 1
			if l == 2 && j.last == broadcast {
				times = j.width[2]
			}
			for k := range jobKeys {
				var seen, flies tally
				for s := range j.width[l] {
					state := states[uint64(10*l+s+1)]
					of := state.seen[[2]int{i, k}]
					seen.count, seen.sum = seen.count+of.count, seen.sum+of.sum
					for _, f := range state.flight.GetRecords() {
						for _, r := range recordsOf(f.Batch) {
							if r.source == i && r.key == k {
								flies.count, flies.sum = flies.count+1, flies.sum+r.n
							}
						}
					}
				}
				got := tally{seen.count + flies.count, seen.sum + flies.sum}
				exact := got == tally{times * sent[k].count, times * sent[k].sum} && (!end || flies.count == 0)
				if !exact && (!j.atLeastOnce || end || got.count < times*sent[k].count) {
					j.t.Errorf("level %d has %v and %v in flight of source %d and key %d, of which %v was sent to %d", l, seen, flies, i, k, sent[k], times)
				}
				sent[k] = seen
			}
		}
	}
}
