package runner_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

const (
	endless      = `steps { uid: "source" kafka_source { topics: "in" BROKER start { mode: "earliest-offset" } } }`
	exactlyOnce  = `steps { uid: "sink" inputs { step: 2 } kafka_sink { topics: "out" BROKER guarantee: "exactly-once" } }`
	restartDelay = "restart-strategy.exponential-delay.initial-backoff"
)

func (p *program) streamCount() (n int) {
	p.with(func() { n = p.streams })
	return n
}

// TestKills_CountOnce breaks the stream, and kills and drains the node that runs the plan, each while records are under way.
func TestKills_CountOnce(t *testing.T) {
	if testing.Short() { // and not beside the others, which would cost its nodes their leader
		t.Skip("it takes seconds")
	}
	c, b := cluster(t, 3, func(cfg *daemon.Config) { cfg.SessionTimeout = 8 * time.Second }), newBroker(t, []string{"in", "out"})
	fns, harms := counter(), make(chan func(), 1)
	count := fns["counter"]
	fns["counter"] = func(r *record) error {
		select {
		case harm := <-harms:
			harm()
		default:
		}
		return count(r)
	}
	p := newProgram(t, b.plan(`job_name: "kills"`+endless+counterSteps+exactlyOnce), fns).set(interval, "100 ms", parallelism, "2", restartDelay, "10 ms")
	p.start(c.Addresses()...)
	var want []string
	write := func() {
		round := len(want) / 100
		b.words("in", 500, 100)
		for i := range 500 {
			want = append(want, fmt.Sprintf("w%d=%d", i%100, round+i/100+1))
		}
	}
	write()
	for _, how := range []string{"break", "kill", "break", "drain"} {
		b.read("out", len(want))
		harmed := make(chan struct{})
		harms <- func() { close(harmed) }
		write()
		<-harmed
		switch node := (p.streamCount() - 1) % 3; how {
		case "break":
			p.with(func() { p.breakStream() })
		case "kill":
			c.Kill(node)
			c.Start(node)
		default:
			c.Stop(node)
			c.Start(node)
		}
		write()
	}
	b.read("out", len(want))
	c.WaitCheckpoint("kills", c.Completed("kills")+1)
	same(t, values(b.read("out", len(want))), want...)
	if n := p.streamCount(); n < 5 {
		t.Errorf("the program has had %d streams, want one more for each harm", n)
	}
}

// TestHome_IsReachedFromAnotherNode has state on one node alone, and the program comes back to another one.
func TestHome_IsReachedFromAnotherNode(t *testing.T) {
	long(t)
	c, b := cluster(t, 3), newBroker(t, []string{"in"})
	p := newProgram(t, b.plan(`job_name: "home"`+endless+counterSteps), counter()).
		set(interval, "0", "state.backend.type", "filesystem", "restart-strategy.fixed-delay.delay", "10 ms")
	p.start(c.Addresses()...)
	b.words("in", 1, 1)
	p.await("print", 1)
	p.with(func() { p.breakStream() })
	p.awaitLog("continues at the end") // without checkpoints the position is lost, and the state stays
	b.words("in", 1, 1)
	same(t, p.await("print", 2), "w0=1", "w0=2")
	p.awaitLog("the state of the subtask that waits is on another node")
	if n := p.streamCount(); n%3 == 1 {
		t.Errorf("after %d streams the program is at the node that has the state", n)
	}
}

// TestEnds shows what ends a program, and what it is told.
func TestEnds(t *testing.T) {
	long(t)
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	b.words("in", 1, 1)
	begin := func(t *testing.T, name, release string, variables map[string]string) (*program, func() *simplev1.End) {
		p := newProgram(t, b.plan(fmt.Sprintf("job_name: %q release: %q", name, release)+endless+counterSteps), counter()).set(interval, "20 ms", restartDelay, "10 ms")
		p.plan.Environment = variables
		return p, p.start(c.Addresses()...)
	}
	t.Run("stop", func(t *testing.T) {
		p, wait := begin(t, "stop", "one", nil)
		p.await("print", 1)
		p.with(func() { p.stop() })
		if end := wait(); end.ExitStatus != 1 || end.Reason != "STOPPED" || end.JobStatus != "" {
			t.Errorf("got %v", end)
		}
	})
	t.Run("a job that ends between two streams does not come back", func(t *testing.T) {
		p, wait := begin(t, "cancel", "one", nil)
		p.await("print", 1)
		p.with(func() { // no stream opens meanwhile
			p.breakStream()
			if err := c.Cancel("cancel"); err != nil {
				t.Error(err)
			}
		})
		if end := wait(); end.ExitStatus != 1 || end.JobStatus != "CANCELED" {
			t.Errorf("got %v", end)
		}
	})
	t.Run("a release takes over, and the one before stands by", func(t *testing.T) {
		old, _ := begin(t, "release", "one", nil)
		old.await("print", 1)
		c.For(t).WaitCheckpoint("release", c.Completed("release")+1)
		next, _ := begin(t, "other name", "one", map[string]string{"HOLDFAST_RELEASE": "two", "HOLDFAST_JOB_NAME": "release"})
		old.awaitLog("holdfast rollback")
		streams := old.streamCount()
		old.with(func() { old.breakStream(); old.logs = nil })
		old.awaitLog("holdfast rollback")
		b.words("in", 1, 1)
		same(t, next.await("print", 1), "w0=2")
		same(t, old.lines("print"), "w0=1")
		if old.streamCount() == streams {
			t.Error("it has opened no other stream")
		}
	})
}

func (p *program) awaitLog(text string) {
	p.t.Helper()
	harness.Until(p.t, "a line of the log", func() (err error) {
		p.with(func() {
			if !slices.ContainsFunc(p.logs, func(line string) bool { return strings.Contains(line, text) }) {
				err = fmt.Errorf("none says %q", text)
			}
		})
		return err
	})
}

func TestHeartbeats_ASilentProgramIsGivenUp(t *testing.T) {
	long(t)
	c := cluster(t, 1, func(cfg *daemon.Config) {
		cfg.HeartbeatInterval, cfg.SessionTimeout = 100*time.Millisecond, time.Second
	})
	p := newProgram(t, newBroker(t, []string{"in"}).plan(`job_name: "silent"`+endless+counterSteps), counter())
	p.deaf = true
	p.start(c.Addresses()...)
	p.awaitLog("the program is silent")
}

// TestOperatorState_ComesBack goes through a savepoint, with a map that the program writes in another order.
func TestOperatorState_ComesBack(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	plan := b.plan(endless + `steps { uid: "f" inputs { step: 0 } function {
		operator_states { name: "seen" kind: STATE_KIND_OPERATOR_LIST type: "string" } operator_states { name: "rules" kind: STATE_KIND_BROADCAST type: "string" map_key_type: "string" } } }
		steps { uid: "print" inputs { step: 1 } function { sink: true } }`)
	begin := func(name string) *program {
		var seen []string // an attempt has one call at a time
		var mu sync.Mutex
		p := newProgram(t, fmt.Sprintf("job_name: %q", name)+plan, nil).set(interval, "1 h")
		p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
			mu.Lock()
			defer mu.Unlock()
			switch {
			case uid != "f":
			case call.Open != nil:
				seen = append(elements(call.Open.OperatorStates[0]), fmt.Sprint(call.Open.Restored, elements(call.Open.OperatorStates[1])))
			case call.Kind == simplev1.CallKind_CALL_KIND_SNAPSHOT:
				return []*simplev1.Answer{{OperatorStates: [][]byte{list(seen...), list("b", "2", "a", "1")}}}
			case call.Records != nil:
				seen = append(seen, string(call.Records.Values.Data))
				return []*simplev1.Answer{{Outputs: []*simplev1.Output{{Records: &simplev1.Records{Count: 1, Values: columnOf(strings.Join(seen, ", "))}}}}}
			}
			return nil
		}
		return p
	}
	first := begin("first")
	wait := first.start(c.Addresses()...)
	b.words("in", 1, 1)
	first.await("print", 1)
	path := c.StopWithSavepoint("first", c.CheckpointDir("savepoints"), false)
	if end := wait(); end.ExitStatus != 0 {
		t.Errorf("got %v", end)
	}
	second := begin("second").set("execution.state-recovery.path", path)
	second.start(c.Addresses()...)
	b.words("in", 1, 1)
	same(t, second.await("print", 1), "false [], w0, true [a 1 b 2], w0")
}

func TestPace_SlowFunctionsGetFewRecords(t *testing.T) {
	long(t)
	c := cluster(t, 1)
	for _, slow := range []string{"counter", "print"} {
		t.Run(slow, func(t *testing.T) {
			t.Parallel()
			fns := counter()
			work := fns[slow]
			fns[slow] = func(r *record) error {
				time.Sleep(20 * time.Millisecond) // this is the slow function
				if work == nil {
					return nil
				}
				return work(r)
			}
			p := newProgram(t, fmt.Sprintf("job_name: %q steps { given_source {} }", slow)+counterSteps, fns).set(interval, "50 ms").give(0, make([]given, 130)...)
			p.finish(c.For(t))
			if p.largest > 50 {
				t.Errorf("it has got %d records at once, which take more than a second", p.largest)
			}
		})
	}
}

func TestPace_AProgramFarAwayGetsBatches(t *testing.T) {
	long(t)
	p := newProgram(t, `job_name: "far" steps { given_source {} }`+counterSteps, counter()).set(interval, "50 ms").give(0, make([]given, 200)...)
	p.raw = func(string, *simplev1.Call) []*simplev1.Answer {
		time.Sleep(30 * time.Millisecond) // this is the way there and back
		return nil
	}
	p.finish(cluster(t, 1))
	if p.largest < 4 {
		t.Errorf("it has got at most %d records at once", p.largest)
	}
}

// TestFailedRecords lets records fail before the state, in the function that has it, and after it.
func TestFailedRecords(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in", "letters-1", "letters-2"})
	var records []*kgo.Record
	var want, letters []string
	bad, counts := map[int]string{3: "key", 200: "counter", 201: "show", 202: "key", 333: "show", 499: "counter"}, map[int]int{}
	for i := range 500 {
		records = append(records, &kgo.Record{Topic: "in", Key: []byte("one partition"), Value: fmt.Append(nil, i)})
		if uid := bad[i]; uid != "" {
			letters = append(letters, fmt.Sprintf("%d %d %s TestError at the test", i, i, uid))
			continue
		}
		counts[i%7]++
		want = append(want, fmt.Sprint(i, " ", counts[i%7]))
	}
	b.write(records...)
	step := func(uid string, value func(*record) string) func(*record) error {
		return func(r *record) error {
			i, _ := strconv.Atoi(strings.Fields(string(r.value))[0])
			r.emit(0, fmt.Append(nil, i%7), value(r))
			if bad[i] == uid {
				return errBad
			}
			return nil
		}
	}
	itself := func(r *record) string { return string(r.value) }
	begin := func(name string) *program {
		return newProgram(t, b.plan(fmt.Sprintf(`job_name: %q steps { uid: "source" kafka_source { topics: "in" BROKER BOUNDED } }`, name)+
			strings.Replace(counterSteps, `steps { uid: "print" inputs { step: 2 }`, `steps { uid: "show" inputs { step: 2 } function {} } steps { uid: "print" inputs { step: 3 }`, 1)),
			functions{"key": step("key", itself), "show": step("show", itself), "counter": step("counter", func(r *record) string { return fmt.Sprint(string(r.value), " ", r.count()) })},
		).set(interval, "20 ms", "restart-strategy.type", "none")
	}
	end := begin("fail").start(c.Addresses()...)()
	contains(t, end.Message, fmt.Sprintf("in[%d] offset 3: operator key: TestError: this record is bad", records[0].Partition))
	if end.JobStatus != "FAILED" || end.ExitStatus != 1 {
		t.Errorf("got %v", end)
	}
	for _, n := range []string{"1", "2"} {
		p := begin("letters-"+n).set(parallelism, n, "execution.record-errors.action", "dead-letter", "execution.record-errors.dead-letter-topic", "letters-"+n).finish(c)
		same(t, p.lines("print"), want...)
		var got []string
		for _, r := range b.read("letters-"+n, len(bad)) {
			h := map[string][]byte{}
			for _, header := range r.Headers {
				h[strings.TrimPrefix(header.Key, "__holdfast.errors.")] = header.Value
			}
			got = append(got, fmt.Sprintf("%s %s %s %s %s", r.Value, h["offset"], h["operator"], h["exception"], h["stacktrace"]))
		}
		same(t, got, letters...)
	}
}

// TestFailedTimers_AreSkipped lets the function after a window fail, in a batch with the results of other timers.
func TestFailedTimers_AreSkipped(t *testing.T) {
	t.Parallel()
	var records []given
	var want []string
	for i := range 200 {
		records = append(records, given{strconv.Itoa(i), "", 1})
		if i%50 != 7 {
			want = append(want, fmt.Sprint(i, " 1"))
		}
	}
	p := newProgram(t, `job_name: "timers" steps { given_source {} }
		steps { inputs { step: 0 partitioning: PARTITIONING_BY_KEY } window { assigner { size_ms: 10 } aggregate: AGGREGATE_COUNT } }
		steps { uid: "show" inputs { step: 1 } function {} } steps { uid: "print" inputs { step: 2 } function { sink: true } }`, functions{"show": func(r *record) error {
		if i, _ := strconv.Atoi(string(r.key)); i%50 == 7 {
			return errBad
		}
		r.emit(0, nil, fmt.Sprint(string(r.key), " ", number(r.value)))
		return nil
	}}).give(0, records...).set("execution.record-errors.action", "skip")
	same(t, p.finish(cluster(t, 1)).lines("print"), want...)
}

// TestLostStream_FailsNoRecord: in a job that skips records, the call that was open when the stream broke is made again.
func TestLostStream_FailsNoRecord(t *testing.T) {
	long(t)
	c := cluster(t, 1)
	var p *program
	var broken atomic.Bool
	fns := counter()
	count := fns["counter"]
	fns["counter"] = func(r *record) error {
		if !broken.Swap(true) {
			p.with(func() { p.breakStream() })
		}
		return count(r)
	}
	p = newProgram(t, `job_name: "lost" steps { given_source {} }`+counterSteps, fns).give(0, given{value: "a"}, given{value: "a"}).
		set(interval, "20 ms", restartDelay, "10 ms", "execution.record-errors.action", "skip")
	same(t, p.finish(c).lines("print"), "a=1", "a=2")
	if status := c.MustDescribe("lost").GetSummary().GetStatus(); status != holdfastv1.JobStatus_JOB_STATUS_FINISHED {
		t.Errorf("the job is %s", status)
	}
}
