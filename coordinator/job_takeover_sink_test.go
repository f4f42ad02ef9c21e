package coordinator

import (
	"testing"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// replaced has a job whose sink waits with one unit, and lets a version take over that has another sink.
func replaced(t *testing.T, prepare func(l *Log, publisher uint64), sink *holdfastv1.SinkSpec) (l *Log, unit uint64) {
	t.Helper()
	l, tok, p := Publishing(t, nil)
	if prepare != nil {
		prepare(l, p)
	}
	unit = l.Put(tok, 1, InlineOutput("sink", 1, "a"))
	next := CounterSpec("count")
	addSink(next, sink)
	l.Must(l.Deploy(next, "v2", "two"))
	l.Must(TakeOver("job", "two", unit))
	l.Working("two")
	return l, unit
}

// Interleaving 9: output waits for a mistyped topic. It goes where the version says that corrects the name, under the
// sink id of its own generation, and before any other output.
func TestTakeOver_OutputForAMistypedTopicGoesWhereTheNewVersionSays(t *testing.T) {
	l, unit := replaced(t, nil, publishedSink("right"))
	two := l.M.byID["two"]
	s := two.Sinks[0]
	if s.Id != "job/sink/0" || newestUnit(s) != unit || sinkSpec(two, s).Topics[0] != "right" || !s.Close {
		t.Fatalf("what waits is %v", s)
	}
	if own := two.Sinks[1]; own.Id != "two/sink/0" || handedOut(two, own) || OutputFirst(two) {
		t.Fatalf("its own sink is %v", own)
	}
	p := l.Must(assignPublishers("two", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(sinkOpened("two", "job/sink/0", p))
	l.Must(SinkPublished("two", "job/sink/0", p, unit))
	l.Must(sinkClosed("two", "job/sink/0", p))
	if !handedOut(two, two.Sinks[0]) || two.Sinks[0].Id != "two/sink/0" {
		t.Fatalf("after it there are %v", two.Sinks)
	}
}

// What was published stays where it is, unless that topic has been deleted.
func TestTakeOver_OutputOfAnOpenedSink(t *testing.T) {
	opened := func(l *Log, p uint64) { l.Must(sinkOpened("job", "job/sink/0", p)) }
	l, _ := replaced(t, opened, publishedSink("other"))
	if two := l.M.byID["two"]; sinkSpec(two, two.Sinks[0]).Topics[0] != "out" {
		t.Fatalf("it goes to %v", sinkSpec(two, two.Sinks[0]).Topics)
	}
	deleted := func(l *Log, p uint64) {
		opened(l, p)
		c := sinkProblem("job", "job/sink/0", p, holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL)
		c.GetRecordSink().GetProblem().Metadata = map[string]string{missingTopic: "out"}
		l.Must(c)
	}
	l, _ = replaced(t, deleted, publishedSink("other"))
	two := l.M.byID["two"]
	if s := two.Sinks[0]; sinkSpec(two, s).Topics[0] != "other" || len(s.MarkerTopics) != 1 || s.MarkerTopics[0] != "out" {
		t.Fatalf("it goes to %v, and its marker is looked for in %v", sinkSpec(two, s).Topics, s.MarkerTopics)
	}
}

// Interleaving 10: a sink that writes by itself waits for what is older.
func TestTakeOver_SinkThatWritesByItselfWaitsForOlderOutput(t *testing.T) {
	sink := publishedSink("out")
	sink.DeliveryGuarantee = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE
	l, unit := replaced(t, nil, sink)
	two := l.M.byID["two"]
	if !OutputFirst(two) {
		t.Fatal("it would write newer records before older ones")
	}
	p := l.Must(assignPublishers("two", publisher("job/sink/0", 0, "node", "inc"))).FencingToken
	l.Must(sinkOpened("two", "job/sink/0", p))
	l.Must(SinkPublished("two", "job/sink/0", p, unit))
	if OutputFirst(two) {
		t.Fatalf("it waits for %v", two.Sinks)
	}
}

// Interleaving 11: a job is narrowed and widened again. A publisher of before, on a node that was cut off, has nothing to say of the
// sink that has its number.
func TestTakeOver_SinksAreOfOneGeneration(t *testing.T) {
	l := NewLog(t)
	l.Hosts()
	wide, narrow := WithSink(CoPartitioned(CounterSpec("count"), 4)), WithSink(CoPartitioned(CounterSpec("count"), 2))
	l.Must(l.Deploy(wide, "v1", "one"))
	l.Must(Splits("one", 0, 0, 0, 0))
	p := l.Must(assignPublishers("one", publisher("one/sink/3", 0, "node", "inc"))).FencingToken
	l.Must(sinkOpened("one", "one/sink/3", p))
	l.Must(l.Deploy(narrow, "v2", "two"))
	l.Must(TakeOver("one", "two", 0))
	l.Must(l.Deploy(wide, "v3", "three"))
	l.Must(TakeOver("two", "three", 0))
	three := l.Working("three")
	if sinkOf(three, "three/sink/3") == nil {
		t.Fatalf("its sinks are %v", three.Sinks)
	}
	for _, late := range []*internalv1.Command{
		SinkPublished("three", "three/sink/3", p, 1), SinkPublished("three", "one/sink/3", p, 1), sinkOpened("three", "three/sink/3", p),
	} {
		if r := l.Do(late); r.Error == nil {
			t.Errorf("a publisher of generation 1 may say %v", late)
		}
	}
	if s := sinkOf(three, "three/sink/3"); s.Opened || s.Published != 0 {
		t.Errorf("the sink is %v", s)
	}
}
