package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// callers are subtasks of jobs on the memory backend, whose flushes are entries of the
// log. Each has a stream to the leader, a key of its own, and one flush on its way.
type callers struct {
	c   *cluster
	all []*caller
}

type caller struct {
	*lane
	key  []uint32
	n    uint64 // what the key has
	took []time.Duration
}

// callersEach is how many callers share a job and a connection. Those of etcd share as
// many connections.
const callersEach = 128

func connectionsOf(callers int) int { return (callers + callersEach - 1) / callersEach }

// callerBeat is how often a caller says that it is there, well within the session
// timeout: a thousand of them should not be heard while the peer has its turn.
const callerBeat = 5 * time.Second

func (c *cluster) openCallers(ctx context.Context, n int) (*callers, error) {
	leader, _, err := c.nodes(ctx)
	if err != nil {
		return nil, err
	}
	s := &callers{c: c}
	for len(s.all) < n {
		if err := s.openGroup(ctx, leader.address, min(callersEach, n-len(s.all))); err != nil {
			return nil, fmt.Errorf("take the subtasks of the measurement: %w", err)
		}
	}
	return s, nil
}

// openGroup submits a job with a subtask and a split for each of n callers.
func (s *callers) openGroup(ctx context.Context, address string, n int) error {
	job := spec(jobName(), 0)
	for _, o := range job.Operators {
		o.Parallelism = uint32(n)
		for _, in := range o.Inputs {
			in.Partitioning = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
		}
	}
	id, err := s.c.submit(ctx, job)
	if err != nil {
		return err
	}
	conn, err := connect.Dial(address, nil)
	if err != nil {
		return err
	}
	s.c.conns[job.Name] = conn
	group := make([]*caller, n)
	for i := range group {
		group[i] = &caller{lane: newLane(s.c, job.Name)}
	}
	s.all = append(s.all, group...)
	return together(group, func(x *caller) error {
		if err := x.take(ctx, conn, id, n, callerBeat); err != nil {
			return err
		}
		x.key, x.put.KeyGroup, x.put.StateId = []uint32{x.assign.SubtaskIndex}, &x.assign.KeyGroupStart, x.assign.StateIds[0].Id
		return nil
	})
}

// together returns one error of many, which are alike.
func together(all []*caller, do func(x *caller) error) error {
	var wg sync.WaitGroup
	errs := make(chan error, len(all))
	for _, x := range all {
		wg.Go(bug.Guarded(func() { errs <- do(x) }))
	}
	wg.Wait()
	for range all {
		if err := <-errs; err != nil {
			return err
		}
	}
	return nil
}

// The phases of a turn.
const (
	warming int32 = iota
	counting
	over
)

// turn lets all callers commit.
func (s *callers) turn(d time.Duration) (*turn, error) {
	var phase atomic.Int32
	var begun sync.WaitGroup
	begun.Add(len(s.all))
	done := make(chan error, 1)
	bug.Go(func() { done <- together(s.all, func(x *caller) error { return x.commit(begun.Done, &phase) }) })
	begun.Wait()
	time.Sleep(commitsWarmUp)
	server, err := s.serverCPU()
	client, began := ownCPU(), time.Now()
	phase.Store(counting)
	time.Sleep(d)
	phase.Store(over)
	t := &turn{seconds: time.Since(began).Seconds(), client: ownCPU() - client}
	now, nowErr := s.serverCPU()
	t.server = now - server
	if err := errors.Join(err, nowErr, <-done); err != nil {
		return nil, err
	}
	for _, x := range s.all {
		t.took = append(t.took, x.took...)
	}
	return t, nil
}

func (s *callers) serverCPU() (sum time.Duration, err error) {
	for _, n := range s.c.local.Nodes() {
		d, err := cpuOf(n.Pid)
		if err != nil {
			return 0, err
		}
		sum += d
	}
	return sum, nil
}

// commit writes the key and waits for the ack, until the turn is over. It says that it has
// begun when the first ack is there.
func (x *caller) commit(begun func(), phase *atomic.Int32) error {
	begun = sync.OnceFunc(begun)
	defer begun()
	x.took = x.took[:0]
	p, f := x.put, x.putMessage.GetFlush()
	p.KeyLengths, p.Keys = columns(p.KeyLengths, p.Keys, x.key)
	p.Ops, p.ValueLengths = []byte{byte(holdfastv1.FlushOp_FLUSH_OP_PUT)}, []uint32{valueBytes}
	for phase.Load() != over {
		x.n++
		x.seq++
		p.Values = binary.LittleEndian.AppendUint64(p.Values[:0], x.n)
		f.FencingToken, f.Seq = x.assign.FencingToken, x.seq
		began := time.Now()
		if err := x.send(x.putMessage); err != nil {
			return err
		}
		if err := x.settle(1); err != nil {
			return err
		}
		begun()
		if phase.Load() == counting {
			x.took = append(x.took, time.Since(began))
		}
	}
	return nil
}

// check compares every key with what its caller wrote last.
func (s *callers) check(ctx context.Context) error {
	got := map[string]map[string]int64{} // by job
	for _, x := range s.all {
		if got[x.job] == nil {
			counts, err := s.c.scan(ctx, &holdfastv1.StateSelector{Job: x.job, OperatorUid: countUID, StateName: stateName})
			if err != nil {
				return fmt.Errorf("read what the callers committed: %w", err)
			}
			got[x.job] = counts
		}
		if n := got[x.job][string(appendKey(nil, x.key[0]))]; uint64(n) != x.n {
			return fmt.Errorf("the key of a caller has %d after %d commits", n, x.n)
		}
	}
	return nil
}
