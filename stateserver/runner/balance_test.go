package runner_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// TestBalance_ALateProgramGetsItsShare: a second program, at another node, gets half of the subtasks, and no function is called twice.
func TestBalance_ALateProgramGetsItsShare(t *testing.T) {
	long(t)
	c := cluster(t, 3, func(cfg *daemon.Config) { cfg.SessionTimeout, cfg.ScaleUpDelay = 8*time.Second, time.Second })
	b := newBroker(t, []string{"in", "out"})
	var calls atomic.Int64
	start := func(node int) {
		fns := counter()
		count := fns["counter"]
		fns["counter"] = func(r *record) error {
			calls.Add(1)
			return count(r)
		}
		newProgram(t, b.plan(`job_name: "late"`+endless+counterSteps+exactlyOnce), fns).set(interval, "200 ms", parallelism, "2").start(c.Addresses()[node])
	}
	var want []string
	write := func() {
		round := len(want) / 100
		b.words("in", 100, 100)
		for i := range 100 {
			want = append(want, fmt.Sprintf("w%d=%d", i, round+1))
		}
	}
	start(0)
	write()
	b.read("out", len(want))
	start(1)
	for range 10 {
		write()
		b.read("out", len(want))
	}
	c.WaitShared("late", 2)
	write()
	same(t, values(b.read("out", len(want))), want...)
	c.Unharmed("late")
	if n := calls.Load(); n != int64(len(want)) {
		t.Errorf("the function was called %d times for %d records", n, len(want))
	}
}
