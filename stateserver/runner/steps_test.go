package runner_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	opSet, opAdd, opPut   = simplev1.Operation_OPERATION_SET, simplev1.Operation_OPERATION_ADD, simplev1.Operation_OPERATION_PUT
	setEvent, deleteEvent = simplev1.TimerOperation_TIMER_OPERATION_SET_EVENT, simplev1.TimerOperation_TIMER_OPERATION_DELETE_EVENT
)

// TestSteps runs each kind of step as a job of its own, on one node.
func TestSteps(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	for name, test := range map[string]func(*testing.T, *harness.Cluster){
		"counter": testCounter, "columns": testKafkaColumns, "kinds": testKindsOfState, "timers": testEventTimers, "windows": testWindows, "joins": testJoins,
		"partitioning": testPartitioning, "elsewhere": testElsewhere, "large": testLargeState, "clock": testClock, "submitted": testSubmitted,
		"source values": testSourceValues, "in advance": testAnswersInAdvance, "held": testHeldJoins,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, c.For(t))
		})
	}
}

func testCounter(t *testing.T, c *harness.Cluster) {
	b := newBroker(t, []string{"in"})
	want := b.words("in", 10_000, 700)
	for i, v := range []struct{ interval, parallelism, by string }{{"0", "1", "BY_KEY"}, {"20 ms", "3", "BY_KEY"}, {"20 ms", "2", "CO_PARTITIONED"}} {
		name := fmt.Sprint("counter-", i)
		plan := fmt.Sprintf(`job_name: %q steps { uid: "source" kafka_source { topics: "in" BROKER BOUNDED } }`, name) + strings.Replace(counterSteps, "BY_KEY", v.by, 1)
		p := newProgram(t, b.plan(plan), counter()).set(parallelism, v.parallelism, "state.memory.max-size", "10 mb")
		if v.interval != "0" {
			p.set(interval, v.interval)
		}
		same(t, p.finish(c).lines("print"), want...)
	}
}

// testSourceValues drops a record and replaces the others by references. The next step asks for the source's values of some.
func testSourceValues(t *testing.T, c *harness.Cluster) {
	withSourceValues := func(job, partitioning string) *program {
		return newProgram(t, fmt.Sprintf(`job_name: %q steps { given_source {} }
			steps { uid: "refer" inputs { step: 0 } function {} }
			steps { uid: "choose" inputs { step: 1 partitioning: PARTITIONING_%s } function {} }
			steps { uid: "print" inputs { step: 2 partitioning: PARTITIONING_REBALANCE } function { sink: true } }`, job, partitioning), functions{
			"refer": func(r *record) error {
				if string(r.value) != "dropped" {
					r.emit(0, nil, string(r.value[:1]))
				}
				return nil
			},
			"choose": func(r *record) error {
				r.emit(0, nil, "own "+string(r.value))
				if string(r.value) != "b" {
					lengths := r.emit(0, nil, "").Values.Lengths
					lengths[len(lengths)-1] = -2
				}
				return nil
			},
		}).give(0, given{value: "apple"}, given{value: "bean"}, given{value: "dropped"}, given{value: "cherry"}, given{value: "elder"}).set(parallelism, "2")
	}
	same(t, withSourceValues("chained", "UNSPECIFIED").finish(c).lines("print"), "apple", "cherry", "elder", "own a", "own b", "own c", "own e")
	if end := withSourceValues("after-an-edge", "REBALANCE").start(c.Addresses()...)(); !strings.Contains(end.Message, "has the length -2") {
		t.Errorf("expected a refusal of the length -2 in a chain without a source, got %v", end)
	}
}

// inAdvance returns a program whose assigner drops "dropped", and answers for the next step too. That step fails on "bad".
// `change` may spoil the assigner's answer.
func inAdvance(t *testing.T, job string, change func(*simplev1.Answer)) *program {
	p := newProgram(t, fmt.Sprintf(`job_name: %q steps { given_source {} }
		steps { uid: "assign" inputs { step: 0 } function { assigns_timestamps: true } }
		steps { uid: "next" inputs { step: 1 } function {} }
		steps { uid: "show" inputs { step: 2 } function { time: true } }
		steps { uid: "print" inputs { step: 3 } function { sink: true } }`, job), functions{
		"next": func(r *record) error {
			r.emit(0, nil, "called for "+string(r.value))
			return nil
		},
		"show": func(r *record) error {
			r.emit(0, nil, fmt.Sprintf("%s@%d", r.value, r.time()))
			return nil
		},
	})
	p.raw = func(uid string, c *simplev1.Call) []*simplev1.Answer {
		if uid != "assign" || c.NextInstance == 0 {
			return nil
		}
		own, next := &simplev1.Output{Records: &simplev1.Records{}}, &record{answer: &simplev1.Answer{}}
		for i, value := range cells(c.Records.Values) {
			if string(value) == "dropped" {
				continue
			}
			next.index = len(own.Causes)
			next.emit(0, nil, strings.ToUpper(string(value)))
			if string(value) == "bad" && next.answer.Failure == nil {
				next.answer.Failure = &simplev1.Failure{Record: uint32(next.index), Message: "bad"}
			}
			own.Records.Count++
			own.Causes, own.Records.Timestamps = append(own.Causes, uint32(i)), append(own.Records.Timestamps, int64(len(value)))
		}
		answer := &simplev1.Answer{Outputs: []*simplev1.Output{own}, Next: next.answer}
		change(answer)
		return []*simplev1.Answer{answer}
	}
	p.give(0, slices.Repeat([]given{{value: "a"}, {value: "dropped"}, {value: "bad"}, {value: "long"}}, 20)...)
	return p.set("execution.record-errors.action", "skip")
}

func testAnswersInAdvance(t *testing.T, c *harness.Cluster) {
	same(t, inAdvance(t, "in-advance", func(*simplev1.Answer) {}).finish(c).lines("print"), slices.Repeat([]string{"A@1", "LONG@4"}, 20)...)
	for i, change := range []func(*simplev1.Answer){
		func(a *simplev1.Answer) { a.Outputs[0].Records.Values = columnOf("v") },
		func(a *simplev1.Answer) { a.Outputs = append(a.Outputs, a.Outputs[0]) },
	} {
		if end := inAdvance(t, fmt.Sprint("spoiled-", i), change).start(c.Addresses()...)(); !strings.Contains(end.Message, "rule S33") {
			t.Errorf("expected answer %d to break rule S33, got %v", i, end)
		}
	}
}

func testKafkaColumns(t *testing.T, c *harness.Cluster) {
	b := newBroker(t, []string{"in", "out", "other"})
	headers := []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "none"}}
	in := &kgo.Record{Topic: "in", Key: []byte("k"), Headers: headers, Timestamp: time.UnixMilli(5000)}
	b.write(in)
	for i, guarantee := range []string{"none", "at-least-once", "exactly-once"} {
		newProgram(t, b.plan(fmt.Sprintf(`job_name: "columns-%d"
			steps { kafka_source { topics: "in" BROKER BOUNDED with_keys: true with_headers: true with_positions: true with_timestamps: true } }
			steps { uid: "show" inputs { step: 0 partitioning: PARTITIONING_REBALANCE } function {} }
			steps { inputs { step: 1 } kafka_sink { topics: ["out", "other"] BROKER guarantee: %q } }`, i, guarantee)),
			functions{"show": func(r *record) error {
				in := r.Records
				out := r.emit(0, []byte("key"), fmt.Sprintf("%s %v %s %s[%d]@%d %d", r.key, r.value == nil, elements(in.Headers.Data), in.Topics.Data, in.Partitions[0], in.Offsets[0], r.time()))
				out.Headers, out.Topics, out.Partitions, out.Timestamps = in.Headers, columnOf("other"), []int32{1}, []int64{7000}
				return nil
			}}).set(interval, "20 ms").finish(c)
		r := b.read("other", i+1)[i]
		got := fmt.Sprintf("%s: %s; %v %v %d %d", r.Key, r.Value, r.Headers, r.Headers[1].Value == nil, r.Partition, r.Timestamp.UnixMilli())
		same(t, []string{got}, fmt.Sprintf("key: k true [h 1 none null] in[%d]@0 5000; %v true 1 7000", in.Partition, headers))
	}
}

// testKindsOfState looks at the states in a timer, so in another call than the changes.
func testKindsOfState(t *testing.T, c *harness.Cluster) {
	p := newProgram(t, `job_name: "kinds" steps { given_source {} }
		steps { uid: "f" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } function { timers: true
			states { name: "value" kind: STATE_KIND_REDUCING type: "string" ttl_ms: 3600000 }
			states { name: "list" kind: STATE_KIND_LIST type: "string" ttl_ms: 3600000 ttl_refresh_on_read: true }
			states { name: "map" kind: STATE_KIND_MAP type: "string" map_key_type: "string" } } }
		steps { uid: "print" inputs { step: 1 } function { sink: true } }`, functions{"f": func(r *record) error {
		switch {
		case r.isTimer():
			r.emit(0, nil, fmt.Sprintf("%s %q %v %s %s", r.key, r.state(0), r.state(0) == nil, elements(r.state(1)), elements(r.state(2))))
		case string(r.value) == "clear":
			for i := range 3 {
				r.change(i, opSet, nil, nil)
			}
		case string(r.value) == "replace":
			r.change(0, opSet, nil, []byte{})
			r.change(1, opSet, nil, list("x", ""))
			r.change(2, opSet, nil, list("z", "1", "y", "2", "gone", "3"))
			r.change(2, opPut, []byte("gone"), nil)
		default:
			r.change(0, opSet, nil, r.value)
			r.change(1, opAdd, nil, r.value)
			r.change(2, opPut, r.value, r.key)
			r.timer(setEvent, 100)
		}
		return nil
	}}).give(0, given{"a", "2", 1}, given{"b", "1", 1}, given{"c", "1", 1}, given{"a", "1", 1}, given{"b", "clear", 1}, given{"c", "replace", 1})
	same(t, p.finish(c).lines("print"), `a "1" false [2 1] [1 a 2 a]`, `b "" true [] []`, `c "" false [x ] [y 2 z 1]`)
}

// testLargeState has more state than a call takes, in lists and maps that nodes keep in parts, and answers in several messages.
func testLargeState(t *testing.T, c *harness.Cluster) {
	if testing.Short() {
		t.Skip("it takes a second")
	}
	const keys, each = 24, 4
	var records []given
	var want []string
	for i := range keys {
		records, want = append(records, given{strconv.Itoa(i), "", 1}), append(want, fmt.Sprint(i, each, each))
	}
	p := newProgram(t, `job_name: "large" steps { given_source {} }
		steps { uid: "f" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } function { timers: true states { name: "list" kind: STATE_KIND_LIST type: "bytes" }
			states { name: "map" kind: STATE_KIND_MAP type: "bytes" map_key_type: "bytes" } } }
		steps { uid: "print" inputs { step: 1 } function { sink: true } }`, functions{"f": func(r *record) error {
		r.emit(0, nil, fmt.Sprintf("%s %d %d", r.key, len(elements(r.state(0))), len(elements(r.state(1)))/2))
		return nil
	}}).give(0, records...).set("state.backend.type", "filesystem", "state.working-copy.size", "100 kb")
	p.raw = func(uid string, call *simplev1.Call) (parts []*simplev1.Answer) {
		if uid != "f" || call.Kind != simplev1.CallKind_CALL_KIND_RECORDS {
			return nil
		}
		for i := range call.KeyIndexes {
			r := &record{Call: call, index: i, answer: &simplev1.Answer{More: true}, states: [][][]byte{cells(call.States[0])}}
			for j := range each {
				r.change(0, opAdd, nil, make([]byte, 120<<10))
				r.change(1, opPut, []byte{byte(j)}, make([]byte, 120<<10))
			}
			r.timer(setEvent, 100)
			parts = append(parts, r.answer)
		}
		return append(parts, &simplev1.Answer{})
	}
	same(t, p.set(interval, "0").finish(c).lines("print"), want...) // the log would not hold a checkpoint of that size
}

// testEventTimers has timers that delete and set others of their key, among so many that they come in batches.
func testEventTimers(t *testing.T, c *harness.Cluster) {
	var records []given
	var want []string
	for i := range 300 {
		records, want = append(records, given{strconv.Itoa(i), "1000", 0}), append(want, fmt.Sprint(i, " 1 1010"), fmt.Sprint(i, " 2 1015"), fmt.Sprint(i, " 3 1030"))
	}
	p := newProgram(t, `job_name: "timers" steps { given_source { watermarks { out_of_orderness_ms: 100 never_quiet: true } } }
		steps { uid: "time" inputs { step: 0 } function { assigns_timestamps: true } }
		steps { uid: "f" inputs { step: 1 partitioning: PARTITIONING_BY_KEY } function { timers: true states { name: "n" kind: STATE_KIND_VALUE type: "int64" } } }
		steps { uid: "show" inputs { step: 2 } function { time: true } }
		steps { uid: "print" inputs { step: 3 } function { sink: true } }`, functions{
		"time": func(r *record) error {
			at, err := strconv.ParseInt(string(r.value), 10, 64)
			out := r.emit(0, r.key, "")
			out.Timestamps = append(out.Timestamps, at)
			return err
		},
		"f": func(r *record) error {
			if !r.isTimer() {
				r.timer(setEvent, r.time()+10)
				r.timer(setEvent, r.time()+20)
				r.timer(setEvent, r.time()+30)
				return nil
			}
			r.emit(0, nil, fmt.Sprintf("%s %d", r.key, r.count()))
			if r.time() == 1010 {
				r.timer(deleteEvent, 1020)
				r.timer(setEvent, 1015)
			}
			return nil
		},
		"show": func(r *record) error {
			if r.Watermark >= r.time() {
				return fmt.Errorf("what a timer at %d has put out comes after the watermark %d", r.time(), r.Watermark)
			}
			r.emit(0, nil, fmt.Sprintf("%s %d", r.value, r.time()))
			return nil
		},
	}).give(0, records...).set("restart-strategy.type", "none")
	same(t, p.finish(c).lines("print"), want...)
}

// testClock has a timer of processing time that finds a value with a TTL gone, and a record that is late.
func testClock(t *testing.T, c *harness.Cluster) {
	if testing.Short() {
		t.Skip("it waits for the clock")
	}
	b := newBroker(t, []string{"in"})
	for _, key := range []string{"k", "a", "b", "c", "d", "e"} { // in both partitions, so that data time advances
		b.write(&kgo.Record{Topic: "in", Key: []byte(key), Value: []byte("first"), Timestamp: time.UnixMilli(50_000)})
	}
	p := newProgram(t, b.plan(`job_name: "clock"
		steps { kafka_source { topics: "in" BROKER start { mode: "earliest-offset" } with_keys: true watermarks { idle_ms: 1 quiet_ms: 1 } } }
		steps { uid: "f" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } function { timers: true states { name: "n" kind: STATE_KIND_VALUE type: "int64" ttl_ms: 20 } } }
		steps { inputs { step: 0 partitioning: PARTITIONING_BY_KEY } window { assigner { size_ms: 1000 } } }
		steps { uid: "print" inputs { step: 1 } function { sink: true } }
		steps { uid: "results" inputs { step: 2 revisions: true } function { sink: true } }
		steps { uid: "late" inputs { step: 2 output: 1 } function { sink: true } }`), functions{"f": func(r *record) error {
		if r.Kind == simplev1.CallKind_CALL_KIND_PROCESSING_TIMERS && r.state(0) == nil {
			r.emit(0, nil, "gone")
			return nil
		}
		if !r.isTimer() {
			r.count()
		}
		r.timer(simplev1.TimerOperation_TIMER_OPERATION_SET_PROCESSING, r.ProcessingTime+30)
		return nil
	}})
	p.start(c.Addresses()...)
	p.await("print", 1)
	same(t, p.await("results", 6)[:1], string(list("first")))
	b.write(&kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte("second"), Timestamp: time.UnixMilli(1000)})
	same(t, p.await("late", 1), "second")
}

// await waits until a sink has at least n lines.
func (p *program) await(uid string, n int) (lines []string) {
	p.t.Helper()
	harness.Until(p.t, "lines of "+uid, func() error {
		if lines = p.lines(uid); len(lines) < n {
			return fmt.Errorf("there are %d, want %d", len(lines), n)
		}
		return nil
	})
	return lines
}

func testWindows(t *testing.T, c *harness.Cluster) {
	cases := []struct {
		window string
		want   []string
	}{
		{`assigner { size_ms: 10 } aggregate: AGGREGATE_COUNT`, []string{"a 0-10 2", "a 20-30 1", "b 0-10 1"}},
		{`assigner { size_ms: 20 slide_ms: 10 } aggregate: AGGREGATE_SUM`, []string{"a -10-10 3", "a 0-20 3", "a 10-30 4", "a 20-40 4", "b -10-10 8", "b 0-20 8"}},
		{`assigner { gap_ms: 10 } aggregate: AGGREGATE_MAX`, []string{"a 1-15 2", "a 25-35 4", "b 2-12 8"}},
		{`assigner { size_ms: 100 offset_ms: 3 } aggregate: AGGREGATE_MIN`, []string{"a -97-3 1", "a 3-103 2", "b -97-3 8"}},
		{`assigner { size_ms: 86400000 time_zone: "Europe/Berlin" } aggregate: AGGREGATE_AVERAGE`, []string{"a -3600000-82800000 2.33", "b -3600000-82800000 8.00"}},
		{`assigner { size_ms: 10 }`, []string{"a 0-10 [1 2]", "a 20-30 [4]", "b 0-10 [8]"}},
		{`assigner { count: 2 } aggregate: AGGREGATE_SUM`, []string{"a 1-6 3"}},
	}
	plan, fns := `job_name: "windows" steps { given_source {} }`, functions{}
	for i, v := range cases {
		plan += fmt.Sprintf(`steps { inputs { step: 0 partitioning: PARTITIONING_BY_KEY key_type: "string" } window { type: "int64" %s } }
			steps { uid: "show-%[2]d" inputs { step: %d } function {} } steps { uid: "print-%[2]d" inputs { step: %[4]d } function { sink: true } }`, v.window, i, 1+3*i, 2+3*i)
		fns[fmt.Sprint("show-", i)] = func(r *record) error {
			var value any = number(r.value)
			if strings.Contains(v.window, "AVERAGE") {
				value = fmt.Sprintf("%.2f", math.Float64frombits(binary.LittleEndian.Uint64(r.value)))
			} else if !strings.Contains(v.window, "AGGREGATE") {
				var all []int64
				for _, e := range elements(r.value) {
					all = append(all, number([]byte(e)))
				}
				value = all
			}
			r.emit(0, nil, fmt.Sprintf("%s %d-%d %v", r.key, r.Records.WindowStarts[r.index], r.Records.WindowEnds[r.index], value))
			return nil
		}
	}
	for _, n := range []string{"1", "2"} {
		p := newProgram(t, plan, fns).set(parallelism, n).give(0, given{"a", int64Of(1), 1}, given{"b", int64Of(8), 2}, given{"a", int64Of(2), 5}, given{"a", int64Of(4), 25})
		p.plan.JobName += n
		p.finish(c)
		for i, v := range cases {
			same(t, p.lines(fmt.Sprint("print-", i)), v.want...)
		}
	}
}

func testJoins(t *testing.T, c *harness.Cluster) {
	cases := []struct {
		join string
		want []string
	}{
		{`kind: JOIN_KIND_WINDOW assigner { size_ms: 10 }`, []string{"a l1 r1"}},
		{`kind: JOIN_KIND_INTERVAL lower_ms: -15 upper_ms: 0 left_outer: true`, []string{"a l1 r1", "a l2 r2", "b l3 null"}},
		{`kind: JOIN_KIND_TABLE`, []string{"a l1 r2", "a l2 r2"}},
		{`kind: JOIN_KIND_TABLE_AS_OF left_outer: true`, []string{"a l1 r1", "a l2 r2", "b l3 null"}},
	}
	plan, fns := `job_name: "joins" steps { given_source {} } steps { given_source {} }`, functions{}
	for i, v := range cases {
		plan += fmt.Sprintf(`steps { inputs { step: 0 partitioning: PARTITIONING_BY_KEY } inputs { step: 1 partitioning: PARTITIONING_BY_KEY argument: 1 }
				join { left_type: "string" right_type: "string" %s } }
			steps { uid: "show-%[2]d" inputs { step: %d } function {} } steps { uid: "print-%[2]d" inputs { step: %[4]d } function { sink: true } }`, v.join, i, 2+3*i, 3+3*i)
		fns[fmt.Sprint("show-", i)] = func(r *record) error {
			right := cells(r.Records.Rights)[r.index]
			if right == nil {
				right = []byte("null")
			}
			r.emit(0, nil, fmt.Sprintf("%s %s %s", r.key, r.value, right))
			return nil
		}
	}
	p := newProgram(t, plan, fns).give(0, given{"a", "l1", 5}, given{"b", "l3", 6}, given{"a", "l2", 25}).give(1, given{"a", "r1", 2}, given{"a", "r2", 15}).finish(c)
	for i, v := range cases {
		same(t, p.lines(fmt.Sprint("print-", i)), v.want...)
	}
}

// testHeldJoins has checkpoints, so that the joins hold values in memory. With the short interval, many values move into state. The
// rows change often, so their timers fall between the values.
func testHeldJoins(t *testing.T, c *harness.Cluster) {
	var values, rows []given
	var wantAsOf, wantInterval []string
	for at := int64(10); at < 30_000; at++ {
		key, version := fmt.Sprint(at%3), at/10*10
		if at == version {
			for k := range 3 {
				rows = append(rows, given{fmt.Sprint(k), fmt.Sprint("r", at), at})
			}
		}
		values = append(values, given{key, fmt.Sprint("v", at), at})
		wantAsOf = append(wantAsOf, fmt.Sprintf("%s v%d r%d", key, at, version))
		if at-version <= 4 {
			wantInterval = append(wantInterval, wantAsOf[len(wantAsOf)-1])
		}
	}
	joining := func(job, join, every, failing string) *program {
		var mu sync.Mutex
		latest := map[string]int64{}
		return newProgram(t, fmt.Sprintf(`job_name: %q steps { given_source { watermarks {} } } steps { given_source { watermarks {} } }
			steps { inputs { step: 0 partitioning: PARTITIONING_BY_KEY } inputs { step: 1 partitioning: PARTITIONING_BY_KEY argument: 1 } join { %s } }
			steps { uid: "show" inputs { step: 2 } function { time: true } } steps { uid: "print" inputs { step: 3 } function { sink: true } }`, job, join),
			functions{"show": func(r *record) error {
				mu.Lock()
				defer mu.Unlock()
				if string(r.value) == failing || strings.Contains(join, "AS_OF") && r.time() < latest[string(r.key)] {
					return errBad
				}
				latest[string(r.key)] = r.time()
				var from int32
				for _, n := range r.Records.Rights.Lengths[:r.index] {
					from += n
				}
				r.emit(0, nil, fmt.Sprintf("%s %s %s", r.key, r.value, r.Records.Rights.Data[from:][:r.Records.Rights.Lengths[r.index]]))
				return nil
			}}).give(0, values...).give(1, rows...).set(parallelism, "2", interval, every, "restart-strategy.type", "none")
	}
	for i, every := range []string{"10 ms", "2 s"} {
		same(t, joining(fmt.Sprint("held-as-of-", i), "kind: JOIN_KIND_TABLE_AS_OF", every, "").finish(c).lines("print"), wantAsOf...)
		same(t, joining(fmt.Sprint("held-interval-", i), "kind: JOIN_KIND_INTERVAL lower_ms: -4", every, "").finish(c).lines("print"), wantInterval...)
	}
	end := joining("held-failing", "kind: JOIN_KIND_TABLE_AS_OF", "2 s", "v12345").start(c.Addresses()...)()
	if !strings.Contains(end.Message, errBad.Error()) || !strings.Contains(end.Message, "at 12345") {
		t.Errorf("expected the failure to name the time of its value, got %v", end)
	}
}

// testPartitioning sends outputs of one function as a union, to all subtasks as a second argument, and to subtasks that it names.
func testPartitioning(t *testing.T, c *harness.Cluster) {
	var subtasks sync.Map
	show := func(r *record) error {
		subtask, _ := subtasks.Load(r.Instance)
		if r.Keys != nil {
			subtask = "keyed"
		}
		r.emit(0, nil, fmt.Sprintf("%s %d %v", r.value, r.Argument, subtask))
		return nil
	}
	p := newProgram(t, `job_name: "partitioning" steps { given_source {} }
		steps { uid: "split" inputs { step: 0 } function {} }
		steps { uid: "both" parallelism: 2 inputs { step: 1 partitioning: PARTITIONING_BY_KEY } inputs { step: 1 output: 5 partitioning: PARTITIONING_BY_KEY }
			inputs { step: 1 output: 2 partitioning: PARTITIONING_BROADCAST argument: 1 } function {} }
		steps { uid: "named" parallelism: 3 inputs { step: 1 output: 3 partitioning: PARTITIONING_CUSTOM } function {} }
		steps { uid: "print" parallelism: 1 inputs { step: 2 } inputs { step: 3 } function { sink: true } }`, functions{
		"both": show, "named": show,
		"split": func(r *record) error {
			r.emit(0, r.key, "main")
			r.emit(5, r.key, "side")
			r.emit(2, nil, "all")
			r.emit(3, nil, "named").Partitions = []int32{5}
			r.emit(4, nil, "nobody takes this")
			return nil
		},
	}).give(0, given{key: "k"})
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if call.Open != nil {
			subtasks.Store(call.Instance, call.Open.SubtaskIndex)
			if got := call.Open.CustomParallelism[3]; uid == "split" && got != 3 {
				t.Errorf("the step after output 3 has the parallelism %d, want 3", got)
			}
		}
		return nil
	}
	same(t, p.finish(c).lines("print"), "main 0 keyed", "side 0 keyed", "all 1 0", "all 1 1", "named 0 2")
}

func testElsewhere(t *testing.T, c *harness.Cluster) {
	if testing.Short() {
		t.Skip("a program that attaches asks every 2 seconds")
	}
	const state = `states { name: "count" kind: STATE_KIND_VALUE type: "int64" }`
	attached := newProgram(t, `job_name: "elsewhere" attach: true
		steps { uid: "counter" function { input_type: "string" output_type: "string" key_type: "string" `+state+` } }`, counter()).start(c.Addresses()...)
	p := newProgram(t, `job_name: "elsewhere" steps { given_source {} }
		steps { uid: "counter" inputs { step: 0 partitioning: PARTITIONING_BY_KEY key_type: "string" } elsewhere { input_type: "string" output_type: "string" `+state+` } }
		steps { uid: "print" inputs { step: 1 } function { sink: true } }`, nil).give(0, given{key: "a"}, given{key: "b"}, given{key: "a"})
	same(t, p.finish(c).lines("print"), "a=1", "a=2", "b=1")
	if end := attached(); end.ExitStatus != 0 {
		t.Errorf("the program that attached has ended with %v", end)
	}
}

// testSubmitted has a stream run the source of a job that another one has submitted, and whose other steps that one runs.
func testSubmitted(t *testing.T, c *harness.Cluster) {
	b := newBroker(t, []string{"in"})
	b.write(&kgo.Record{Topic: "in", Key: []byte("k"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("1")}}, Timestamp: time.UnixMilli(5000)})
	id := c.MustSubmit(&holdfastv1.JobSpec{Name: "submitted", Operators: []*holdfastv1.Operator{
		{Uid: "source", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "kafka", Topics: []string{"in"}}},
		{
			Uid: "f", Parallelism: 1, Elsewhere: &holdfastv1.Elsewhere{InputType: "bytes", OutputType: "bytes"},
			Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		},
	}})
	got := make(chan string, 1)
	newProgram(t, `job_name: "submitted" attach: true steps { uid: "f" function { input_type: "bytes" output_type: "bytes" } }`, functions{"f": func(r *record) error {
		got <- fmt.Sprint(string(r.key), " ", elements(r.value))
		return nil
	}}).start(c.Addresses()...)
	newProgram(t, b.plan(fmt.Sprintf(`submitted { job_id: %q slots: 1 }
		steps { uid: "source" kafka_source { topics: "in" BROKER BOUNDED with_keys: true with_headers: true } }`, id)), nil).finish(c)
	same(t, []string{<-got}, "k [h 1 null]")
}
