package holdfast_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const hash, rebalance = holdfastv1.Partitioning_PARTITIONING_HASH, holdfastv1.Partitioning_PARTITIONING_REBALANCE

// reading is a value that crosses an edge.
type reading struct {
	Sensor int64
	At     time.Time
}

// readings has one of two sensors for each offset, from 0 on.
func readings(env *holdfast.StreamExecutionEnvironment, uid string, records int64) *holdfast.DataStream[reading] {
	return holdfast.FromSource(env, uid, datagen.NewSource(datagen.Options{Records: records}), func(r holdfast.Record) (reading, error) {
		return reading{r.Offset % 2, time.Unix(r.Offset, 0).UTC()}, nil
	})
}

func sensor(r reading) int64 { return r.Sensor }

// count counts by key.
type count struct{ n *holdfast.ValueState[int64] }

func (c *count) Open(ctx holdfast.RuntimeContext) (err error) {
	c.n, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "n"})
	return err
}

func (c *count) FlatMap(r reading, out holdfast.Collector[string]) error { return c.add(r, out) }

func (c *count) add(r reading, out holdfast.Collector[string]) error {
	if r.At.Unix() == 13 {
		return fmt.Errorf("unlucky")
	}
	n, err := c.n.Value()
	out.Collect(fmt.Sprintf("%d@%d:%d", r.Sensor, r.At.Unix(), n+1))
	return cmpErr(err, c.n.Update(n+1))
}

func cmpErr(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// graph is a job that a test assigns by hand.
type graph struct {
	keyGroups uint32
	t         *testing.T
	host      *faketest.Host
	out       syncBuffer
	spec      *holdfastv1.JobSpec
	// streams are those of the process that have nothing yet.
	streams []*faketest.Stream
	token   uint64
	// timed gives the assignments event time.
	timed bool
}

// startGraph executes a job that needs so many streams.
func startGraph(t *testing.T, streams int, build func(env *holdfast.StreamExecutionEnvironment, g *graph)) *graph {
	t.Helper()
	g := &graph{t: t, host: faketest.NewHost(t), token: 10}
	g.host.Answer = func(r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
		return &holdfastv1.SubmitResponse{JobId: "job", Spec: r.GetSpec(), Streams: uint32(streams)}, nil
	}
	env := testEnv(g.host.Address)
	build(env, g)
	done := execute(t, env)
	select {
	case r := <-g.host.Submitted:
		g.spec = r.GetSpec()
	case err := <-done:
		t.Fatalf("Execute returned %v", err)
	}
	for range streams {
		s := g.host.Accept()
		s.Welcome(nil)
		if !s.Hello.GetAcceptsEdges() {
			t.Fatalf("Hello is %v", s.Hello)
		}
		g.streams = append(g.streams, s)
	}
	return g
}

// assign gives a chain to the next stream.
func (g *graph) assign(uid string, inputs, outputs []*holdfastv1.EdgeId) *faketest.Stream {
	g.t.Helper()
	s := g.streams[0]
	g.streams = g.streams[1:]
	g.token++
	groups := cmp.Or(g.keyGroups, 128)
	a := &holdfastv1.Assign{
		FencingToken: g.token, Attempt: g.token, OperatorUid: uid, Parallelism: 2, MaxParallelism: groups, KeyGroupEnd: groups,
		CheckpointsEnabled: true, Inputs: inputs, Outputs: outputs, EventTime: g.timed, DataTime: g.timed,
	}
	if len(inputs) == 0 {
		a.Splits = []*holdfastv1.Split{{Topic: "datagen", StartOffset: new(int64(0))}}
	}
	for i, o := range g.spec.GetOperators() {
		if o.GetSink().GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			a.Sinks = append(a.Sinks, &holdfastv1.SinkId{OperatorUid: o.GetUid(), Id: uint32(i)})
		}
		for _, st := range o.GetStates() {
			if st.GetOnlyIfRestored() {
				continue
			}
			a.StateIds = append(a.StateIds, &holdfastv1.StateId{OperatorUid: o.GetUid(), StateName: st.GetName(), Id: uint32(len(a.GetStateIds()) + 1)})
		}
	}
	s.Assign(a)
	return s
}

func (g *graph) await(want ...string) {
	g.t.Helper()
	deadline := time.Now().Add(faketest.Patience)
	for {
		got := g.out.lines()
		slices.Sort(got)
		if slices.Equal(got, slices.Sorted(slices.Values(want))) {
			return
		}
		if time.Now().After(deadline) {
			g.t.Fatalf("got  %q\nwant %q", got, want)
		}
		time.Sleep(time.Millisecond) // between two looks at what another goroutine puts out
	}
}

func edgeTo(id uint32, from, to string, input uint32, p holdfastv1.Partitioning) []*holdfastv1.EdgeId {
	return []*holdfastv1.EdgeId{{Id: id, FromUid: from, OperatorUid: to, Input: input, Partitioning: p, Parallelism: 2}}
}

// partitionings are those of the inputs of an operator.
func (g *graph) partitionings(uid string) (out []holdfastv1.Partitioning) {
	for _, o := range g.spec.GetOperators() {
		for _, in := range o.GetInputs() {
			if o.GetUid() == uid {
				out = append(out, in.GetPartitioning())
			}
		}
	}
	return out
}

func inputOf(token uint64, o *holdfastv1.SinkOutput) *holdfastv1.Input {
	return &holdfastv1.Input{FencingToken: token, InputSeq: 1, EdgeId: o.GetEdgeId(), Batch: proto.CloneOf(o.GetBatch())}
}

// elsewhere partitions a stream, which KeyBy does again.
func elsewhere(s *holdfast.DataStream[reading]) *holdfast.DataStream[reading] {
	return holdfast.PartitionCustom(s, func(int64, int) int { return 0 }, sensor)
}

// What a source emits comes to the operator behind KeyBy as it was, with its key, in another subtask.
func TestKeyBy_ValuesGoToOtherSubtasks(t *testing.T) {
	g := startGraph(t, 3, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		counts := holdfast.FlatMap(holdfast.KeyBy(elsewhere(readings(env, "source", 4).SetParallelism(1)), sensor), "count", &count{})
		counts.PrintTo(&g.out)
	})
	if p := g.partitionings("count"); !slices.Equal(p, []holdfastv1.Partitioning{hash}) || g.spec.GetOperators()[0].GetParallelism() != 1 {
		t.Fatalf("the specification is %v", g.spec)
	}
	edge := edgeTo(7, "source", "count", 0, hash)
	from := g.assign("source", nil, edge)
	o := from.SinkOutput()
	records := faketest.OutputRecords(o.GetBatch(), []string{""})
	if len(records) != 4 || o.GetEdgeId() != 7 || len(o.GetBatch().GetPartitions()) > 0 || string(records[1].Key) != "\x01\x00\x00\x00\x00\x00\x00\x00" {
		t.Fatalf("got %v", o)
	}
	from.EndOfInput()
	to := g.assign("count", edge, nil)
	to.Input(inputOf(g.token, o))
	to.Absent(to.Get())
	to.InputProcessed()
	g.await("0@0:1", "1@1:1", "0@2:2", "1@3:2")
}

// A failure names the place of the record in its source, and the value that came from it.
func TestKeyBy_AFailureNamesPlaceKeyAndValue(t *testing.T) {
	g := startGraph(t, 2, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		holdfast.FlatMap(holdfast.KeyBy(readings(env, "source", 14), sensor), "count", &count{}).PrintTo(&g.out)
	})
	edge := edgeTo(7, "source", "count", 0, hash)
	from, o := g.assign("source", nil, edge), (*holdfastv1.SinkOutput)(nil)
	for records := 0; records < 14; records += len(o.GetBatch().GetKeyLengths()) {
		o = from.SinkOutput()
	}
	to := g.assign("count", edge, nil)
	to.Input(inputOf(g.token, o)) // the last ones
	to.Absent(to.Get())
	f := to.Failed().GetError()
	const want = `datagen[0] offset 13 from "source" with the key 1: operator count: unlucky; value {Sensor:1 At:1970-01-01 00:00:13 +0000 UTC}`
	if f.GetMessage() != want || f.GetMetadata()["operator"] != "count" || f.GetMetadata()["key"] != "1" || f.GetMetadata()["offset"] != "13" || f.GetMetadata()["source"] != "source" {
		t.Fatalf("got  %q, %v\nwant %q", f.GetMessage(), f.GetMetadata(), want)
	}
}

func TestKeyBy_AValueThatFailsCanBeSkipped(t *testing.T) {
	g := startGraph(t, 2, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		env.OnRecordError(holdfast.Skip())
		unlucky := holdfast.Filter(readings(env, "source", 16), "late", holdfast.FilterFunc[reading](func(r reading) (bool, error) { return r.At.Unix() > 11, nil }))
		holdfast.FlatMap(holdfast.KeyBy(unlucky, sensor), "count", &count{}).PrintTo(&g.out)
	})
	edge := edgeTo(7, "late", "count", 0, hash)
	o := g.assign("source", nil, edge).SinkOutput()
	to := g.assign("count", edge, nil)
	to.Input(inputOf(g.token, o))
	to.Absent(to.Get())
	to.InputProcessed()
	g.await("0@12:1", "0@14:2", "1@15:1")
}

// A dead letter is the record as it was read, and what came from it where it cannot be read any more.
func TestKeyBy_AValueThatFailsBecomesADeadLetter(t *testing.T) {
	g := startGraph(t, 2, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		env.EnableCheckpointing(time.Hour)
		env.OnRecordError(holdfast.DeadLetter(publishedSink{[]string{"broken"}}))
		holdfast.FlatMap(holdfast.KeyBy(readings(env, "source", 14), sensor), "count", &count{}).PrintTo(&g.out)
	})
	edge := edgeTo(7, "source", "count", 0, hash)
	from, o := g.assign("source", nil, edge), (*holdfastv1.SinkOutput)(nil)
	for records := 0; records < 14; records += len(o.GetBatch().GetKeyLengths()) {
		o = from.SinkOutput()
	}
	to := g.assign("count", edge, nil)
	first, gone := inputOf(g.token, o), inputOf(g.token, o) // the last ones
	gone.InputSeq = 2
	gone.Batch.Origins[0].Offset += 100
	to.Input(first)
	to.Absent(to.Get())
	to.Input(gone)
	var letters []sink.Record
	for len(letters) < 2 {
		if m := to.Next(); m.GetSinkOutput() != nil {
			letters = append(letters, faketest.OutputRecords(m.GetSinkOutput().GetBatch(), []string{"broken"})...)
		}
	}
	const crossed = "\x01\x00\x00\x00\x00\x00\x00\x00"
	if h := headersOf(letters[0]); h["offset"] != "13" || h["operator"] != "count" || h["from"] != "" || string(letters[0].Key) == crossed {
		t.Errorf("the letter is %q = %q with %v", letters[0].Key, letters[0].Value, h)
	}
	if h := headersOf(letters[1]); h["offset"] != "113" || h["from"] != "source" || string(letters[1].Key) != crossed {
		t.Errorf("the letter of what is gone is %q = %q with %v", letters[1].Key, letters[1].Value, h)
	}
}

func headersOf(r sink.Record) map[string]string {
	h := map[string]string{}
	for _, x := range r.Headers {
		h[strings.TrimPrefix(x.Key, "__holdfast.errors.")] = string(x.Value)
	}
	return h
}

// Both inputs of a union lead to one operator with one state.
func TestUnion_HasOneOperator(t *testing.T) {
	for _, chained := range []bool{true, false} {
		t.Run(fmt.Sprint(chained), func(t *testing.T) {
			g := startGraph(t, 2, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
				s := readings(env, "source", 2)
				all := holdfast.Filter(s, "all", holdfast.FilterFunc[reading](func(reading) (bool, error) { return true, nil }))
				holdfast.FlatMap(holdfast.KeyBy(holdfast.Union(s, all), sensor), "count", &count{}).PrintTo(&g.out)
			})
			if chained {
				s := g.assign("source", nil, nil)
				s.Absent(s.Get())
				s.Absent(s.Get())
				g.await("0@0:1", "0@0:2", "1@1:1", "1@1:2")
				return
			}
			edges := append(edgeTo(7, "source", "count", 0, hash), edgeTo(8, "all", "count", 1, hash)...)
			from := g.assign("source", nil, edges)
			a, b := from.SinkOutput(), from.SinkOutput()
			to := g.assign("count", edges, nil)
			to.Input(inputOf(g.token, a))
			to.Absent(to.Get())
			to.InputProcessed()
			second := inputOf(g.token, b)
			second.InputSeq = 2
			to.Input(second)
			to.InputProcessed()
			g.await("0@0:1", "0@0:2", "1@1:1", "1@1:2")
		})
	}
}

func TestPartitioning_IsInTheSpecificationAndOfEachRecord(t *testing.T) {
	g := startGraph(t, 1, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.SetParallelism(2)
		s := readings(env, "source", 3)
		keep := holdfast.FilterFunc[reading](func(reading) (bool, error) { return true, nil })
		holdfast.Filter(holdfast.Rebalance(s), "rebalance", keep)
		holdfast.Filter(holdfast.Broadcast(s), "broadcast", keep)
		holdfast.Filter(s, "fewer", keep).SetParallelism(1)
		holdfast.Filter(holdfast.PartitionCustom(s, func(key int64, n int) int { return n - 1 - int(key) }, sensor), "custom", keep)
	})
	for uid, want := range map[string]holdfastv1.Partitioning{
		"rebalance": rebalance, "broadcast": holdfastv1.Partitioning_PARTITIONING_BROADCAST, "fewer": holdfastv1.Partitioning_PARTITIONING_FORWARD, "custom": rebalance,
	} {
		if p := g.partitionings(uid); len(p) != 1 || p[0] != want {
			t.Errorf("%s has %v", uid, p)
		}
	}
	o := g.assign("source", nil, edgeTo(7, "source", "custom", 0, rebalance)).SinkOutput()
	if p := o.GetBatch().GetPartitions(); !slices.Equal(p, []int32{1, 0, 1}) || o.GetBatch().GetKeyLengths()[0] != 0 {
		t.Fatalf("got %v", o)
	}
}

type closing struct {
	Sensor int64
	Done   chan struct{}
}

func TestExecute_RefusesWhatCannotGoToOtherSubtasks(t *testing.T) {
	build := func(parallelism int) error {
		env := testEnv("127.0.0.1:1")
		env.SetParallelism(parallelism)
		s := holdfast.Map(readings(env, "source", 1), "opened", holdfast.MapFunc[reading, closing](func(r reading) (closing, error) {
			return closing{r.Sensor, nil}, nil
		}))
		keyed := holdfast.KeyBy(s, func(c closing) int64 { return c.Sensor })
		holdfast.Map(keyed, "next", holdfast.MapFunc[closing, int64](func(c closing) (int64, error) { return c.Sensor, nil }))
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		return env.Execute(ctx, "job")
	}
	const want = `the output of operator "opened" cannot be sent to the subtasks of "next": holdfast_test.closing.Done is of type chan struct {}`
	if err := build(2); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	if err := build(1); err == nil || strings.Contains(err.Error(), "cannot run") {
		t.Errorf("in one chain nothing has to be written: %v", err)
	}
}

func TestChaining_IsInTheSpecification(t *testing.T) {
	t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_SHARE", "1")
	g := startGraph(t, 1, func(env *holdfast.StreamExecutionEnvironment, g *graph) {
		env.EnableCheckpointing(time.Hour)
		env.OnRecordError(holdfast.DeadLetter(publishedSink{[]string{"broken"}}))
		keep := holdfast.FilterFunc[reading](func(reading) (bool, error) { return true, nil })
		first := holdfast.Filter(readings(env, "source", 3), "first", keep).StartNewChain()
		alone := holdfast.Filter(holdfast.Filter(first, "second", keep), "alone", keep).DisableChaining()
		holdfast.Filter(alone, "last", keep)
	})
	var starts []string
	for _, o := range g.spec.GetOperators() {
		if o.GetNewChain() {
			starts = append(starts, o.GetUid())
		}
	}
	if !slices.Equal(starts, []string{"first", "alone", "last"}) {
		t.Errorf("chains are started by %q", starts)
	}
}
