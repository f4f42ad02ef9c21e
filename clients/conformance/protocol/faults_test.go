//go:build full

package protocol

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// faults are jobs on hosts that keep the rules by themselves, while streams break, answers
// are lost, checkpoints are aborted and the subtask moves.
var faults = []scenario{
	{"7", "streams break and the subtask moves: every checkpoint has the state of its positions", func(r *rig) {
		c := r.faulty(faketest.Faults{Lose: 0.02, LoseAnswer: 0.02, FenceOwn: 0.01, HoldAck: 0.4, Abort: 0.2, Reassign: 0.02})
		r.finishes(c, 2, "--checkpoint-interval", "1000")
		for id, v := range c.Versions() {
			r.checkVersion(fmt.Sprintf("checkpoint %d", id), v)
		}
	}},
	{"5.8", "streams break: without checkpoints each line is printed once", func(r *rig) {
		c := r.faulty(faketest.Faults{Lose: 0.02, LoseAnswer: 0.02, FenceOwn: 0.01, HoldAck: 0.4})
		c.Checkpoints = false
		r.finishes(c, 1)
		r.inOrder("5.8", r.op.Lines())
	}},
	{"12", "streams break: each result is published once, in the order of its key", func(r *rig) {
		c := r.faulty(faketest.Faults{Lose: 0.005, LoseAnswer: 0.005, FenceOwn: 0.003, HoldAck: 0.4, Abort: 0.2, Reassign: 0.01})
		c.Sinks = faketest.Sinks{MessageBytes: 2000, InFlight: 3, HoldAck: 0.5, PerRecord: 1}
		r.finishes(c, 2, exactlyOnce...)
		r.inOrder("12", outputValues(c.Final.Output["sink"]))
	}},
}

const (
	faultyKeys    = 30
	faultyRecords = 1500 // of each of two partitions
)

// faulty are three hosts with faults, for an input of two partitions that is still written.
func (r *rig) faulty(f faketest.Faults) *faketest.Cluster {
	r.t.Helper()
	c := faketest.NewCluster(r.t, 3, 1)
	c.Faults, c.Interval = f, 10*time.Millisecond
	r.partitions(2)
	for p := range uint32(2) {
		c.Splits = append(c.Splits, &holdfastv1.Split{Topic: inputTopic, Partition: p, StartOffset: new(int64(0)), StopOffset: new(int64(faultyRecords))})
	}
	return c
}

// finishes runs a bounded job in some processes, which must end with it, and compares the
// end with the input.
func (r *rig) finishes(c *faketest.Cluster, processes int, flags ...string) {
	r.t.Helper()
	all := make([]*conformance.Process, processes)
	for i := range all {
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + strings.Join(c.Addresses, ",")}, append([]string{"--bounded", "--cache-bytes", "3000"}, flags...)...)
		all[i] = r.op
	}
	r.writes(all)
	for _, r.op = range all {
		r.exits(0)
	}
	if c.Final == nil {
		r.fail(r.rule, "the job did not finish")
	}
	r.checkVersion("the end", *c.Final)
	r.t.Logf("%d resumes, %d assignments, %d checkpoints, %d breaks", c.Resumes, c.Assigns, c.Completed, c.Breaks)
	if c.Breaks == 0 {
		r.t.Error("no stream broke, so nothing was shown")
	}
}

// writes fills the input a few records at a time, as fast as they are counted: so the job
// lasts for many messages and checkpoints.
func (r *rig) writes(readers []*conformance.Process) {
	r.t.Helper()
	const step = 10
	for n := 0; n < faultyRecords; n += step {
		r.await(fmt.Sprintf("about %d lines", 2*n), func() bool {
			lines := 0
			for _, o := range readers {
				lines += len(o.Lines())
			}
			return lines >= 2*n
		})
		for p := range int32(2) {
			var records []string
			for i := range step {
				records = append(records, fmt.Sprintf("p%d-k%d", p, (n+i)*7%faultyKeys))
			}
			r.broker.produce(p, records...)
		}
	}
}

// checkVersion compares state with the records before its positions.
func (r *rig) checkVersion(what string, v faketest.Version) {
	r.t.Helper()
	got, want := map[string]int{}, map[string]int{}
	for k, value := range v.State {
		_, key, _ := strings.Cut(k, "/")
		got[key] = int(binary.LittleEndian.Uint64([]byte(value)))
	}
	for _, p := range v.Positions {
		for key, records := range count(r.broker.records[p.GetPartition()][:p.GetNextOffset()], nil) {
			want[key] = len(records)
		}
	}
	if !maps.Equal(got, want) {
		r.fail("6.2", "%s is at %v with the state %v, and the records before it make %v", what, offsets(v.Positions), got, want)
	}
}

// inOrder: the results of each key are its records, each once and in their order.
func (r *rig) inOrder(rule string, results []string) {
	r.t.Helper()
	got := map[string]int{}
	for _, line := range results {
		key, n, _ := strings.Cut(line, "=")
		got[key]++
		if n != fmt.Sprint(got[key]) {
			r.fail(rule, "%q is result %d of its key", line, got[key])
		}
	}
	want := count(slices.Concat(r.broker.records...), nil)
	for key, records := range want {
		if got[key] != len(records) {
			r.fail(rule, "there are %d results of %q, and it has %d records", got[key], key, len(records))
		}
	}
}
