//go:build full

package simple

import (
	"math"
	"slices"
	"time"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// firstTime is the timestamp of the first record of the source. Each is 10 ms after the one before.
const firstTime = 1_700_000_000_000

// row is a record on its way through the plan.
type row struct {
	value, key, right []byte
	time              int64
	// start and end are those of a window.
	start, end int64
	// origin is the record of the source that it comes from.
	origin string
}

// job is what the node has of the job.
type job struct {
	offset, watermark int64
	// state is that of the counter, by key.
	state map[string][]byte
	// timers of event time that are set.
	timers map[timer]bool
	// arrived is what steps of the node have got.
	arrived map[inlet][]row
	// meanwhile is done while the next call of the counter with records is open.
	meanwhile func()
	// failing: a Failure is expected. failed is the record that it named.
	failing bool
	failure *simplev1.Failure
	failed  row
	onDemand
}

// onDemand is how the node treats a function that reads on demand.
type onDemand struct {
	// leavesOut: calls have no states. sendsWhole: a read of an entry gets the whole map. ignoresReads: a read gets no reply.
	leavesOut, sendsWhole, ignoresReads bool
	readError                           string
	// keyedCall is the newest keyed call, and keys are its keys. reads has each read as KEY, or as KEY/MAP_KEY.
	keyedCall   *simplev1.Call
	keys, reads []string
}

// inlet is an argument of a step.
type inlet struct {
	uid      string
	argument uint32
}

func newJob() job {
	return job{watermark: math.MinInt64, state: map[string][]byte{}, timers: map[timer]bool{}, arrived: map[inlet][]row{}}
}

// feed lets records of the source go through the plan, as one batch.
func (r *rig) feed(values ...string) {
	r.t.Helper()
	var rows []row
	for i, v := range values {
		rows = append(rows, row{value: []byte(v), origin: v, time: firstTime + 10*(r.offset+int64(i))})
	}
	r.push(r.step("source"), 0, rows)
	r.offset += int64(len(rows))
}

func keyed(in *simplev1.Input) bool {
	return in.GetPartitioning() == simplev1.Partitioning_PARTITIONING_BY_KEY || in.GetPartitioning() == simplev1.Partitioning_PARTITIONING_CO_PARTITIONED
}

// push gives an output of a step to all that take it.
func (r *rig) push(from int, output uint32, rows []row) {
	r.t.Helper()
	for to, s := range r.plan.GetSteps() {
		for _, in := range s.GetInputs() {
			if int(in.GetStep()) != from || in.GetOutput() != output || len(rows) == 0 {
				continue
			}
			if keyed(in) && slices.ContainsFunc(rows, func(x row) bool { return x.key == nil }) {
				r.fail("S8", "step %d has a keyed input, and step %d puts out a record without a key", to, from)
			}
			if s.GetFunction() == nil {
				at := inlet{s.GetUid(), in.GetArgument()}
				r.arrived[at] = append(r.arrived[at], rows...)
				continue
			}
			c := r.recordsCall(r.plan.GetSteps()[from], rows)
			c.Argument = in.GetArgument()
			r.process(to, c, rows, keyed(in))
		}
	}
}

// recordsCall has the columns that the output of a step has; of nil the values alone.
func (r *rig) recordsCall(from *simplev1.Step, rows []row) *simplev1.Call {
	m := &simplev1.Records{Count: uint32(len(rows)), Values: columnOf(rows, func(x row) []byte { return x.value })}
	source := from.GetKafkaSource()
	if source.GetWithKeys() || from.GetWindow() != nil || from.GetJoin() != nil {
		m.Keys = columnOf(rows, func(x row) []byte { return x.key })
	}
	if source.GetWithTimestamps() {
		m.Timestamps = numbersOf(rows, func(x row) int64 { return x.time })
	}
	if source.GetWithHeaders() {
		m.Headers = columnOf(rows, func(row) []byte { return []byte{} })
	}
	if source.GetWithPositions() {
		m.Topics, m.Partitions = columnOf(rows, func(row) []byte { return []byte("input") }), make([]int32, len(rows))
		m.Offsets = numbersOf(rows, func(x row) int64 { return (x.time - firstTime) / 10 })
	}
	if from.GetWindow() != nil {
		m.WindowStarts, m.WindowEnds = numbersOf(rows, func(x row) int64 { return x.start }), numbersOf(rows, func(x row) int64 { return x.end })
	}
	if from.GetJoin() != nil || from.GetWindow().GetAccumulatorType() != "" {
		m.Rights = columnOf(rows, func(x row) []byte { return x.right })
	}
	return &simplev1.Call{Kind: simplev1.CallKind_CALL_KIND_RECORDS, Records: m}
}

// process calls a function with records or timers, and does what the answer says.
func (r *rig) process(step int, c *simplev1.Call, rows []row, keyed bool) {
	r.t.Helper()
	s := r.plan.GetSteps()[step]
	f := s.GetFunction()
	if f.GetTime() || f.GetTimers() {
		c.Records.Timestamps = numbersOf(rows, func(x row) int64 { return x.time })
		c.Watermark, c.ProcessingTime = r.watermark, time.Now().UnixMilli()
	}
	var keys []string
	if keyed {
		keys = r.addKeys(c, f, rows)
	}
	a := r.ask(step, c)
	if do := r.meanwhile; do != nil && s.GetUid() == "counter" {
		r.meanwhile = nil
		stream := r.stream
		do()
		if r.stream != stream {
			return // the call went with its stream
		}
	}
	if failure := r.answered(a).failure(); failure != nil {
		r.noteFailure(failure, rows)
		return
	}
	for _, part := range a.parts {
		for _, changes := range part.GetChanges() {
			r.change(f, changes, keys)
		}
		r.setTimers(f, part.GetTimers(), keys)
	}
	for _, part := range a.parts {
		for _, o := range part.GetOutputs() {
			out := r.outputRows(o, rows)
			if f.GetSink() && len(out) > 0 {
				r.fail("S14", "step %d is a sink, and puts out %d records", step, len(out))
			}
			r.put(step, o.GetOutput(), out)
		}
	}
}

// put passes output on. That of an attached function goes to the other program.
func (r *rig) put(step int, output uint32, rows []row) {
	r.t.Helper()
	if r.plan.GetAttach() {
		r.arrived[inlet{}] = append(r.arrived[inlet{}], rows...)
		return
	}
	r.push(step, output, rows)
}

// addKeys gives a call its keys, each once, and their state.
func (r *rig) addKeys(c *simplev1.Call, f *simplev1.Function, rows []row) (keys []string) {
	for _, x := range rows {
		keys = append(keys, string(x.key))
	}
	// Not in the order of the records, which no rule promises.
	slices.Sort(keys)
	keys = slices.Compact(keys)
	for _, x := range rows {
		i, _ := slices.BinarySearch(keys, string(x.key))
		c.KeyIndexes = append(c.KeyIndexes, uint32(i))
	}
	c.Keys = columnOf(keys, func(k string) []byte { return []byte(k) })
	r.keyedCall, r.keys = c, keys
	for state := range f.GetStates() {
		if !r.leavesOut {
			c.States = append(c.States, columnOf(keys, func(k string) []byte { return r.state[k] }))
			continue
		}
		r.want("reads_on_demand", f.GetReadsOnDemand(), true)
		c.States = append(c.States, columnOf(keys, func(string) []byte { return nil }))
		for key := range keys {
			c.LeftOut = append(c.LeftOut, &simplev1.Read{State: uint32(state), KeyIndex: uint32(key)})
		}
	}
	return keys
}

func (r *rig) noteFailure(f *simplev1.Failure, rows []row) {
	r.t.Helper()
	switch {
	case !r.failing:
		r.fail(r.rule, "a call failed: %.1500v", f)
	case int(f.GetRecord()) >= len(rows):
		r.fail("S10", "a Failure names record %d of a call with %d", f.GetRecord(), len(rows))
	}
	r.failure, r.failed = f, rows[f.GetRecord()]
}

// outputRows returns the records of an output, with what they inherit.
func (r *rig) outputRows(o *simplev1.Output, from []row) (out []row) {
	r.t.Helper()
	m, causes := o.GetRecords(), o.GetCauses()
	n := int(m.GetCount())
	values, keys := r.cells("values", m.GetValues(), n), r.cells("keys", m.GetKeys(), n)
	r.cells("headers", m.GetHeaders(), n)
	r.cells("topics", m.GetTopics(), n)
	for what, length := range map[string]int{"causes": len(causes), "timestamps": len(m.GetTimestamps()), "partitions": len(m.GetPartitions())} {
		if length != 0 && length != n {
			r.fail("S7", "an output of %d records has %d %s", n, length, what)
		}
	}
	if !slices.IsSorted(causes) {
		r.fail("S8", "the causes of an output fall: %v", causes)
	}
	for i := range n {
		cause := i
		if len(causes) > 0 {
			cause = int(causes[i])
		}
		if cause >= len(from) {
			r.fail("S8", "output is caused by record %d of a call with %d", cause, len(from))
		}
		x := row{value: from[cause].value, key: keys[i], time: from[cause].time, origin: from[cause].origin}
		if m.GetValues() != nil {
			x.value = values[i]
		}
		if len(m.GetTimestamps()) > 0 {
			x.time = m.GetTimestamps()[i]
		}
		out = append(out, x)
	}
	return out
}
