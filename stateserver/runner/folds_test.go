package runner_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// foldSteps come after a source with keys: windows with a fold, and what prints their results.
func foldSteps(window string) string {
	return `steps { uid: "fold" function { output_type: "int64" } }
		steps { uid: "windows" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } window { fold: 1 ` + window + ` } }
		steps { uid: "show" inputs { step: 2 } function {} } steps { uid: "print" inputs { step: 3 } function { sink: true } }`
}

// summing adds up the numbers with which values begin. A value that is none fails.
func summing() functions {
	return functions{
		"fold": func(r *record) error {
			sum := number(cells(r.Records.Rights)[r.index])
			for _, value := range elements(r.value) {
				n, err := strconv.ParseInt(strings.Fields(value)[0], 10, 64)
				if err != nil {
					return errBad
				}
				sum += n
			}
			r.emit(0, nil, int64Of(sum))
			return nil
		},
		"show": func(r *record) error {
			sum := int64(0)
			for _, acc := range elements(r.value) {
				sum += number([]byte(acc))
			}
			return showSum(r, sum)
		},
	}
}

func showSum(r *record, sum int64) error {
	r.emit(0, nil, fmt.Sprintf("%s %d-%d %d", r.key, r.Records.WindowStarts[r.index], r.Records.WindowEnds[r.index], sum))
	return nil
}

// TestFold_GivesWhatTheNodeSums has random records out of order, so that sessions grow together and some are late but allowed.
func TestFold_GivesWhatTheNodeSums(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	for i, window := range []string{
		`assigner { size_ms: 100 }`, `assigner { size_ms: 90 slide_ms: 20 }`, `assigner { gap_ms: 4 }`,
		`assigner { size_ms: 60 slide_ms: 30 } allowed_lateness_ms: 1000`, `assigner { gap_ms: 4 } allowed_lateness_ms: 1000`,
	} {
		random := rand.New(rand.NewPCG(uint64(i), 0))
		var records []given
		for n := range int64(3000) {
			records = append(records, given{strconv.Itoa(random.IntN(3)), strconv.Itoa(random.IntN(1000)), 1000 + n - random.Int64N(50)})
		}
		bound := 50
		if strings.Contains(window, "lateness") {
			bound = 1
		}
		fns := summing()
		fns["number"] = func(r *record) error {
			n, err := strconv.ParseInt(string(r.value), 10, 64)
			r.emit(0, r.key, int64Of(n))
			return err
		}
		fns["show-sum"] = func(r *record) error { return showSum(r, number(r.value)) }
		p := newProgram(t, fmt.Sprintf(`job_name: "fold-%d" steps { given_source { watermarks { out_of_orderness_ms: %d never_quiet: true } } } %s
			steps { uid: "number" inputs { step: 0 } function {} }
			steps { inputs { step: 5 partitioning: PARTITIONING_BY_KEY } window { type: "int64" aggregate: AGGREGATE_SUM %s } }
			steps { uid: "show-sum" inputs { step: 6 } function {} } steps { uid: "sums" inputs { step: 7 } function { sink: true } }`,
			i, bound, foldSteps(window), window), fns).give(0, records...).set("restart-strategy.type", "none").finish(c)
		if len(p.lines("sums")) < 90 {
			t.Errorf("%s: only %d results", window, len(p.lines("sums")))
		}
		same(t, p.lines("print"), p.lines("sums")...)
	}
}

// TestFold_ALateValueIsInItsResult also merges two sessions that have an accumulator each.
func TestFold_ALateValueIsInItsResult(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	write := func(value string, ms int64) {
		b.write(&kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte(value), Timestamp: time.UnixMilli(ms)})
	}
	write("1", 1000)
	write("2", 1015)
	write("100", 5000)
	p := newProgram(t, b.plan(`job_name: "late"
		steps { kafka_source { topics: "in" BROKER start { mode: "earliest-offset" } with_keys: true watermarks { idle_ms: 1 never_quiet: true } } }`+
		foldSteps(`assigner { gap_ms: 10 } allowed_lateness_ms: 60000`)), summing())
	for _, in := range p.plan.Steps[len(p.plan.Steps)-1].Inputs {
		in.Revisions = true // the results would otherwise wait for the empty partition
	}
	p.start(c.Addresses()...)
	p.await("print", 2)
	write("4", 1008)
	write("8", 1009)
	same(t, p.await("print", 4), "k 1000-1010 1", "k 1015-1025 2", "k 1000-1025 7", "k 1000-1025 15")
}

// TestFold_AWindowLargerThanACall has 80 MB in one window, and a stream that breaks meanwhile.
func TestFold_AWindowLargerThanACall(t *testing.T) {
	long(t)
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	b.write(slices.Collect(func(yield func(*kgo.Record) bool) {
		value := []byte("1 " + strings.Repeat("x", 10_000))
		for range 8000 {
			yield(&kgo.Record{Topic: "in", Key: []byte("k"), Value: value, Timestamp: time.UnixMilli(1000)})
		}
	})...)
	fns := summing()
	p := newProgram(t, b.plan(`job_name: "large" steps { kafka_source { topics: "in" BROKER BOUNDED with_keys: true } }`+foldSteps(`assigner { size_ms: 10 }`)), fns)
	var calls atomic.Int32
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if uid == "fold" && call.Kind == simplev1.CallKind_CALL_KIND_RECORDS && calls.Add(1) == 60 {
			p.with(p.breakStream)
		}
		return nil
	}
	same(t, p.set(interval, "20 ms").finish(c).lines("print"), "k 1000-1010 8000")
	if p.streams != 2 {
		t.Errorf("the program had %d streams, want 2", p.streams)
	}
}

func TestFold_TheValueThatFailsIsNamed(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"})
	var records []*kgo.Record
	for i := range 300 {
		records = append(records, &kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte("1"), Timestamp: time.UnixMilli(int64(1000 + i%2*10))})
	}
	records[150].Value, records[151].Value, records[298].Value = []byte("bad"), []byte("bad"), []byte("bad")
	b.write(records...)
	begin := func(name string) *program {
		plan := fmt.Sprintf(`job_name: %q steps { kafka_source { topics: "in" BROKER BOUNDED with_keys: true } }`, name)
		return newProgram(t, b.plan(plan+foldSteps(`assigner { size_ms: 10 }`)), summing()).set("restart-strategy.type", "none")
	}
	if end := begin("fail").start(c.Addresses()...)(); !strings.Contains(end.Message, "offset 150: operator windows") && !strings.Contains(end.Message, "offset 151: operator windows") {
		t.Errorf("got %v", end)
	}
	same(t, begin("skip").set("execution.record-errors.action", "skip").finish(c).lines("print"), "k 1000-1010 148", "k 1010-1020 149")
}

func TestFold_EmitsOneAccumulatorForEachRecord(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	for i, answer := range []string{``, `outputs { records { count: 2 } causes: [0, 0] }`, `outputs { records { count: 1 values { lengths: -1 } } }`} {
		p := newProgram(t, fmt.Sprintf(`job_name: "fold-%d" steps { given_source {} }`, i)+foldSteps(`assigner { size_ms: 10 }`), nil).give(0, given{key: "k"})
		p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
			if uid != "fold" || call.Kind != simplev1.CallKind_CALL_KIND_RECORDS {
				return nil
			}
			return []*simplev1.Answer{answerOf(t, answer)}
		}
		if end := p.start(c.Addresses()...)(); end.Reason != "PROTOCOL_VIOLATION" || !strings.Contains(end.Message, "rule S15 ") {
			t.Errorf("%q: got %v", answer, end)
		}
	}
}
