package runner_test

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

const programSource = `job_name: "own" steps { uid: "source" program_source {} }`

// polling answers the calls of a source with the splits a, b and c.
func polling(poll func(*simplev1.Poll) []*simplev1.Answer) func(string, *simplev1.Call) []*simplev1.Answer {
	return func(_ string, c *simplev1.Call) []*simplev1.Answer {
		switch c.Kind {
		case simplev1.CallKind_CALL_KIND_SPLITS:
			return []*simplev1.Answer{{Splits: []string{"a", "b", "c"}}}
		case simplev1.CallKind_CALL_KIND_POLL:
			return poll(c.Poll)
		}
		return nil
	}
}

func TestProgramSource_CountsOnceThroughFailures(t *testing.T) {
	long(t)
	const pages = 40
	c, b := cluster(t, 1), newBroker(t, []string{"out"})
	p := newProgram(t, b.plan(programSource+counterSteps+exactlyOnce), counter()).set(interval, "20 ms", parallelism, "2", restartDelay, "10 ms")
	var polls atomic.Int32
	p.raw = polling(func(poll *simplev1.Poll) []*simplev1.Answer {
		switch polls.Add(1) {
		case 40:
			return []*simplev1.Answer{{Failure: &simplev1.Failure{Message: "the service is away"}}}
		case 90:
			p.with(func() { p.breakStream() })
		}
		n, _ := strconv.Atoi(string(poll.Cursor))
		one := []*simplev1.Output{{Records: &simplev1.Records{Count: 1, Values: columnOf(poll.Split)}}}
		return []*simplev1.Answer{{Outputs: one, More: true}, {Outputs: one, Polled: &simplev1.Polled{Cursor: fmt.Append(nil, n+1), End: n+1 == pages, WaitMs: 10}}}
	})
	p.finish(c)
	var want []string
	for i := range 3 * 2 * pages {
		want = append(want, fmt.Sprintf("%c=%d", 'a'+i%3, i/3+1))
	}
	same(t, values(b.read("out", len(want))), want...)
	if read := c.MustDescribe("own").Totals[0].RecordsIn; read != uint64(len(want)) {
		t.Errorf("the source has read %d records, want %d", read, len(want))
	}
}

func TestProgramSource_AMalformedAnswerEndsTheProgram(t *testing.T) {
	p := newProgram(t, programSource+counterSteps, counter())
	p.raw = polling(func(*simplev1.Poll) []*simplev1.Answer {
		return []*simplev1.Answer{{Outputs: []*simplev1.Output{{Records: &simplev1.Records{Count: 1 << 30, Values: columnOf("a")}}}}}
	})
	contains(t, p.start(cluster(t, 1).Addresses()...)().Message, "rule S24", "the column values has 1 rows")
}
