//go:build full

package simple

import (
	"fmt"
	"strings"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// steps are rules S13 to S22. S18 is for clients of the full protocol: the semantics level has it, in the mode on-nodes.
var steps = []scenario{
	{"S13", "output has the time of its record, or of its timer", func(r *rig) {
		r.run("--state", "timers", "--sink", "exactly-once")
		r.watermark = 0
		r.feed("x", "100")
		r.fire(100)
		r.want("the timestamps", r.written(func(x row) any { return x.time }), []int64{firstTime, firstTime + 10, 100})
	}},
	{"S14", "a function that is a sink answers once its lines have left the process", func(r *rig) {
		r.run()
		for n := 1; n <= 20; n++ {
			r.feed("a")
			r.prints(fmt.Sprint("a=", n))
		}
	}},
	{"S14", "a Kafka sink has its guarantee, and gets keys and values", func(r *rig) {
		for _, guarantee := range []string{"at-least-once", "exactly-once"} {
			r.job = newJob()
			r.run("--sink", guarantee)
			sink := r.plan.GetSteps()[r.step("sink")].GetKafkaSink()
			r.want("the guarantee", sink.GetGuarantee(), guarantee)
			r.want("the topics", sink.GetTopics(), []string{"output"})
			r.want("bootstrap.servers", sink.GetProperties()["bootstrap.servers"], brokers)
			r.feed("a", "é", "a")
			r.want("what is written", r.written(keyAndValue), "[a:a=1 é:é=1 a:a=2]")
		}
	}},
	{"S15", "a window takes keyed records, and the next step folds the list of its values", func(r *rig) {
		r.run("--state", "window")
		w := r.counter().GetWindow()
		r.want("size, slide and clock", []any{w.GetAssigner().GetSizeMs(), w.GetAssigner().GetSlideMs() % 1000, w.GetAssigner().GetProcessingTime()}, "[1000 0 false]")
		r.want("the aggregate", w.GetAggregate(), "AGGREGATE_UNSPECIFIED")
		r.feed("a", "b", "a")
		in := r.arrived[inlet{uid: "counter"}]
		r.want("the keys", each(in, func(x row) any { return string(x.key) }), "[a b a]")
		result := func(key string, start int64, values ...[]byte) row {
			return row{key: []byte(key), value: list(values...), start: start, end: start + 1000, time: start + 999}
		}
		r.push(r.step("counter"), 0, []row{result("a", firstTime, in[0].value, in[2].value), result("b", firstTime+1000, in[1].value)})
		r.prints("a@1700000000000=2", "b@1700000001000=1")
	}},
	{"S15", "a fold adds values to the accumulator that comes with them, and the next step merges accumulators", func(r *rig) {
		r.run("--state", "fold")
		w := r.counter().GetWindow()
		r.want("the gap, and whether there is a fold", []any{w.GetAssigner().GetGapMs(), w.Fold != nil}, "[600000 true]")
		fold := int(w.GetFold())
		r.want("whether the fold comes earlier, and its inputs", []any{fold < r.step("counter"), len(r.plan.GetSteps()[fold].GetInputs())}, "[true 0]")
		r.feed("a")
		a := r.arrived[inlet{uid: "counter"}][0].value
		first := r.fold(fold, row{value: list(a, a)}, row{value: list(a)})
		second := r.fold(fold, row{value: list(a), right: first[0]}, row{value: list(a, a, a, a)})
		result := func(key string, accumulators ...[]byte) row {
			return row{key: []byte(key), value: list(accumulators...), start: firstTime, end: firstTime + 600_000, time: firstTime + 599_999}
		}
		r.push(r.step("counter"), 0, []row{result("a", second[0]), result("b", first[1], second[1], first[0])})
		r.prints("a@1700000000000=3", "b@1700000000000=7")
	}},
	{"S16", "a join takes two keyed arguments, and the next step gets pairs", func(r *rig) {
		r.run("--state", "join")
		j := r.counter().GetJoin()
		r.want("kind and bounds", []any{j.GetKind(), j.GetLowerMs(), j.GetUpperMs(), j.GetLeftOuter()}, "[JOIN_KIND_INTERVAL 0 1000 false]")
		r.feed("left:k:1", "right:k:2", "right:other:3")
		left, right := r.arrived[inlet{"counter", 0}], r.arrived[inlet{"counter", 1}]
		key := func(x row) any { return string(x.key) }
		r.want("the keys of both arguments", []any{each(left, key), each(right, key)}, "[[k] [k other]]")
		r.push(r.step("counter"), 0, []row{{key: left[0].key, value: left[0].value, right: right[0].value, time: right[0].time}})
		r.prints("left:k:1=right:k:2")
	}},
	{"S17", "values to and from an operator elsewhere have the named types", func(r *rig) {
		r.run("--part", "graph", "--relay", "--sink", "exactly-once")
		counter, relay := r.counter().GetElsewhere(), r.plan.GetSteps()[r.step("relay")].GetElsewhere()
		r.want("the types", []string{counter.GetInputType(), counter.GetOutputType(), relay.GetInputType(), relay.GetOutputType()}, "[string string string string]")
		r.want("the states", describe(counter.GetStates()), "[count VALUE int64]")
		r.want("key_type", r.counter().GetInputs()[0].GetKeyType(), "string")
		r.feed("é", "pair:a:b")
		r.want("what the counter gets", each(r.arrived[inlet{uid: "counter"}], keyAndValue), "[é:é a:pair:a:b]")
		r.push(r.step("counter"), 0, []row{{value: []byte("é=7")}})
		relayed := r.arrived[inlet{uid: "relay"}]
		r.want("what the relay gets", each(relayed, func(x row) any { return string(x.value) }), "[é=7]")
		r.push(r.step("relay"), 0, []row{{value: relayed[0].value}})
		r.prints("é=7")
		r.want("what is written", r.written(keyAndValue), "[é:é=7]")
	}},
	{"S17", "an attached function has the keys of the other program, and its state by them", func(r *rig) {
		r.attaches("function", "counter")
		r.want("the states", describe(r.counter().GetFunction().GetStates()), "[count VALUE int64]")
		r.state["k"] = number(4)
		rows := []row{{key: []byte("k"), value: []byte("é")}, {key: []byte("other"), value: []byte("b")}, {key: []byte("k"), value: []byte("c")}}
		r.process(0, r.recordsCall(nil, rows), rows, true)
		r.want("the output", each(r.arrived[inlet{}], func(x row) any { return string(x.value) }), "[é=5 b=1 c=6]")
		r.has(map[string][]byte{"k": number(6), "other": number(1)})
	}},
	{"S17", "an attached function may have no keys", func(r *rig) {
		r.attaches("relay", "relay")
		rows := []row{{value: []byte("é=1")}, {value: []byte("b=2")}}
		r.process(0, r.recordsCall(nil, rows), rows, false)
		r.want("the output", each(r.arrived[inlet{}], func(x row) any { return string(x.value) }), "[é=1 b=2]")
	}},
	{"S19", "the properties and the end of a source are in the plan", func(r *rig) {
		r.start("--group", "group", "--auto-offset-reset", "latest", "--bounded")
		p := r.source().GetProperties()
		r.want("bootstrap.servers and group.id", []string{p["bootstrap.servers"], p["group.id"]}, []string{brokers, "group"})
		if start := r.source().GetStart(); start == nil {
			r.want("auto.offset.reset", p["auto.offset.reset"], "latest")
		} else {
			r.want("the start", []string{start.GetMode(), start.GetResetStrategy()}, "[group-offsets latest]")
		}
		r.want("the end", r.source().GetStop().GetMode(), "latest-offset")
	}},
	{"S20", "a value of a local output may come back several times in its round, and is encoded on request", func(r *rig) {
		r.run("--state", "sliding")
		r.feed("a")
		encoded := r.arrived[inlet{uid: "counter"}][0].value
		r.close()
		r.localTo = "counter"
		r.open()
		for r.round = 1; r.round <= 2; r.round++ {
			r.feed("a")
			a := r.arrived[inlet{uid: "counter"}][r.round]
			sums := r.accumulate([]row{a, a}, []uint32{0, 0}, []uint32{1, 1}, nil)
			r.push(r.step("counter"), 0, []row{{key: a.key, value: list(a.value), right: sums[0], start: firstTime}})
			r.prints("a@1700000000000=3")
			stored := r.call(r.step("counter"), r.recordsCall(nil, []row{a})).parts[0].GetOutputs()
			r.want("the number of outputs", len(stored), 1)
			r.want("the value to store", string(r.outputRows(stored[0], []row{a})[0].value), string(encoded))
		}
	}},
	{"S21", "a window adds each value to the accumulators of its span, and the next step adds the rest", func(r *rig) {
		r.run("--state", "sliding")
		w := r.counter().GetWindow()
		r.want("the kinds, and whether it has a type", []any{w.GetAggregateKind(), w.GetAccumulatorKind(), w.GetAccumulatorType() != ""}, "[values aggregate true]")
		r.feed("a", "bad")
		a, bad := r.arrived[inlet{uid: "counter"}][0], r.arrived[inlet{uid: "counter"}][1]
		first := r.accumulate([]row{a, a, bad}, []uint32{0, 1, 2}, []uint32{2, 2, 1}, nil, nil, nil)
		r.want("whether the accumulator of a value that fails is null", first[2] == nil, true)
		second := r.accumulate([]row{a}, []uint32{0}, []uint32{1}, first[1])
		result := func(accumulator []byte, values ...[]byte) row {
			return row{key: a.key, value: append([]byte{}, list(values...)...), right: accumulator, start: firstTime}
		}
		r.push(r.step("counter"), 0, []row{result(first[0]), result(second[0], a.value), result(nil, a.value, a.value)})
		r.prints("a@1700000000000=1", "a@1700000000000=4", "a@1700000000000=2")
	}},
	{"S22", "a list that was left out is read once, and the function's own elements come after it", func(r *rig) {
		r.run("--state", "list")
		r.feed("a", "a")
		r.leavesOut = true
		r.feed("a", "b", "a")
		r.prints("a=1", "a=2", "a=3", "b=1", "a=4")
		r.want("the reads", r.reads, "[a b]")
		r.has(map[string][]byte{"a": list(number(1), number(2), number(3), number(4)), "b": list(number(1))})
	}},
	{"S22", "of a map that was left out only the entries that are needed are read, and the node may send all of it", func(r *rig) {
		r.run("--state", "map")
		r.feed("a")
		r.leavesOut = true
		r.feed("a", "b", "a")
		r.want("the reads", r.reads, "[a/n b/n]")
		r.sendsWhole = true
		r.feed("a")
		r.prints("a=1", "a=2", "b=1", "a=3", "a=4")
	}},
	{"S22", "a read that cannot be answered fails its record, and one whose stream breaks does not block the program", func(r *rig) {
		r.run("--state", "list")
		r.leavesOut, r.readError, r.failing = true, "the test refuses the read", true
		r.feed("a")
		r.want("whether the failure has the node's message", strings.Contains(r.failure.GetMessage(), r.readError), true)
		r.readError, r.ignoresReads, r.reads = "", true, nil
		r.meanwhile = func() {
			r.await("a read", func() bool { return len(r.reads) > 0 })
			r.breakStream()
			r.connect(r.node)
		}
		r.feed("a")
		r.ignoresReads = false
		r.open()
		r.feed("b")
		r.prints("b=1")
	}},
}

// accumulate adds rows to the accumulators of the counter's windows, and returns the new ones.
func (r *rig) accumulate(rows []row, firsts, spans []uint32, accumulators ...[]byte) [][]byte {
	r.t.Helper()
	c := r.recordsCall(nil, rows)
	c.KeyIndexes, c.KeySpans = firsts, spans
	c.Keys = columnOf(accumulators, func([]byte) []byte { return []byte{} })
	c.States = []*simplev1.Column{columnOf(accumulators, func(a []byte) []byte { return a })}
	for _, part := range r.call(r.step("counter"), c).parts {
		for _, changes := range part.GetChanges() {
			for i, value := range r.cells("values", changes.GetValues(), len(changes.GetKeyIndexes())) {
				accumulators[changes.GetKeyIndexes()[i]] = value
			}
		}
	}
	return accumulators
}

// attaches runs a program that has one function for the job of another one.
func (r *rig) attaches(part, uid string) {
	r.t.Helper()
	r.run("--part", part)
	r.want("attach, the job and the number of steps", []any{r.plan.GetAttach(), r.plan.GetJobName(), len(r.plan.GetSteps())}, "[true conformance 1]")
	s := r.plan.GetSteps()[r.step(uid)]
	r.want("its inputs and types", []any{len(s.GetInputs()), s.GetFunction().GetInputType(), s.GetFunction().GetOutputType()}, "[0 string string]")
}

// fold calls that of a window, and returns the new accumulator of each row.
func (r *rig) fold(step int, rows ...row) (accumulators [][]byte) {
	r.t.Helper()
	c := r.recordsCall(nil, rows)
	c.Records.Rights = columnOf(rows, func(x row) []byte { return x.right })
	for i := range rows {
		rows[i].origin = fmt.Sprint(i)
	}
	var out []row
	for _, part := range r.call(step, c).parts {
		for _, o := range part.GetOutputs() {
			out = append(out, r.outputRows(o, rows)...)
		}
	}
	origin := func(x row) any { return x.origin }
	r.want("the records that have an accumulator", each(out, origin), each(rows, origin))
	for _, x := range out {
		r.want("whether an accumulator is null", x.value == nil, false)
		accumulators = append(accumulators, x.value)
	}
	return accumulators
}

// written is something of each record that the Kafka sink has got.
func (r *rig) written(of func(row) any) []any { return each(r.arrived[inlet{uid: "sink"}], of) }

func each(rows []row, of func(row) any) (out []any) {
	for _, x := range rows {
		out = append(out, of(x))
	}
	return out
}

func keyAndValue(x row) any { return fmt.Sprintf("%s:%s", x.key, x.value) }
