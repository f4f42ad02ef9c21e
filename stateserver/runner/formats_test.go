package runner_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	narrowSchema = `{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}`
	wideSchema   = `{"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"more","type":"null"}]}`
)

// avroOf returns the message of {"n": n} in either schema, for n below 64.
func avroOf(id, n byte) string { return string([]byte{0, 0, 0, 0, id, 2 * n}) }

// formats is a node, a broker, and a registry whose schema 1 describes the topic out.
type formats struct {
	*testing.T
	c        *harness.Cluster
	b        *broker
	registry *registrytest.Registry
}

func newFormats(t *testing.T) formats {
	long(t)
	f := formats{t, cluster(t, 1), newBroker(t, []string{"in", "out", "dead"}), registrytest.Start(t)}
	f.registry.Register("out-value", "AVRO", narrowSchema)
	return f
}

// copying returns a program from the topic in to the topic out. REGISTRY stands for the format.
func (f formats) copying(source, guarantee, sink string) *program {
	plan := fmt.Sprintf(`job_name: "job" steps { uid: "source" kafka_source { topics: "in" BROKER start { mode: "earliest-offset" } %s } }
		steps { uid: "sink" inputs { step: 0 } kafka_sink { topics: "out" BROKER guarantee: %q %s } }`, source, guarantee, sink)
	plan = strings.ReplaceAll(plan, "REGISTRY", property("format", "registry")+property("registry.url", f.registry.URL))
	return newProgram(f, f.b.plan(plan), nil).set("execution.checkpointing.interval", "50 ms")
}

func property(key, value string) string {
	return fmt.Sprintf(" properties { key: %q value: %q } ", key, value)
}

// write writes to one partition.
func (f formats) write(all ...string) {
	var records []*kgo.Record
	for _, value := range all {
		records = append(records, &kgo.Record{Topic: "in", Key: []byte("k"), Value: []byte(value)})
	}
	f.b.write(records...)
}

func (f formats) expect(want ...string) {
	f.Helper()
	same(f, values(f.b.read("out", len(want))), want...)
}

// problem waits until the sink's problem has the text.
func (f formats) problem(text string) (sink *holdfastv1.SinkDescription) {
	f.Helper()
	f.c.Until("the problem "+text, func() error {
		d, _ := f.c.Describe("job")
		for _, sink = range d.GetSinks() {
			if strings.Contains(sink.GetProblem().GetMessage(), text) {
				return nil
			}
		}
		return fmt.Errorf("the sinks are %v", d.GetSinks())
	})
	return sink
}

func (f formats) redirect(sink *holdfastv1.SinkDescription, key, value string) {
	_, err := holdfastv1.NewJobServiceClient(f.c.Conn(0)).RedirectSink(f.Context(),
		&holdfastv1.RedirectSinkRequest{Job: "job", SinkId: sink.Id, Properties: map[string]string{key: value}, RequestId: key})
	require.NoError(f, err)
}

func (p *program) withDeadLetters(b *broker) *program {
	p.plan.DeadLetters = newProgram(p.t, b.plan(`dead_letters { topics: "dead" BROKER guarantee: "exactly-once" }`), nil).plan.DeadLetters
	return p.set("execution.record-errors.action", "dead-letter")
}

func TestFormats_ASourceWaitsForTheRegistryAndLosesNothing(t *testing.T) {
	f := newFormats(t)
	f.registry.Register("in-value", "AVRO", wideSchema)
	p := f.copying("REGISTRY", "exactly-once", "").withDeadLetters(f.b)
	p.start(f.c.Addresses()...)
	f.write(avroOf(1, 1))
	f.expect(`{"n":1}`)

	f.registry.Status.Store(http.StatusServiceUnavailable)
	f.write(avroOf(1, 2), avroOf(2, 3), "plain text", avroOf(9, 4), avroOf(1, 5))
	f.expect(`{"n":1}`, `{"n":2}`) // so a checkpoint has completed in the middle of the batch
	p.with(func() { p.breakStream() })
	f.registry.Status.Store(0)
	f.b.write(&kgo.Record{Topic: "in", Value: []byte{12}, Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: []byte{0, 0, 0, 0, 1}}}})
	f.expect(`{"n":1}`, `{"n":2}`, `{"n":3,"more":null}`, `{"n":5}`, `{"n":6}`)
	same(t, values(f.b.read("dead", 2)), "plain text", avroOf(9, 4))
}

func TestFormats_AReaderSchemaThatDoesNotFitSkipsNothing(t *testing.T) {
	f := newFormats(t)
	f.write(avroOf(1, 1))
	f.copying("REGISTRY"+property("registry.schema", wideSchema), "none", "").set("execution.record-errors.action", "skip").start(f.c.Addresses()...)
	contains(t, f.c.WaitStatus("job", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED).String(), "offset 0 of in", "give it a default")
}

func TestFormats_ASinkKeepsItsSchemaUntilANewRelease(t *testing.T) {
	f := newFormats(t)
	first := f.copying("", "exactly-once", "REGISTRY").set("execution.record-errors.action", "skip")
	first.start(f.c.Addresses()...)
	f.write(`{"n":"bad"}`, `{"n":1}`)
	f.expect(avroOf(1, 1))

	f.registry.Register("out-value", "AVRO", wideSchema)
	first.with(func() { first.breakStream() })
	f.write(`{"n":2}`)
	f.expect(avroOf(1, 1), avroOf(1, 2))

	id, second := f.c.MustDescribe("job").Summary.JobId, f.copying("", "exactly-once", "REGISTRY")
	second.plan.Release = "two"
	second.start(f.c.Addresses()...)
	f.c.Until("the new release", func() error {
		if s := f.c.MustDescribe("job").Summary; s.JobId == id {
			return fmt.Errorf("the job is %v", s)
		}
		return nil
	})
	f.write(`{"n":3,"more":null}`)
	f.expect(avroOf(1, 1), avroOf(1, 2), avroOf(2, 3))
}

func TestFormats_AStoppedSinkNamesItsRemedy(t *testing.T) {
	f := newFormats(t)
	f.registry.Status.Store(http.StatusUnauthorized)
	p := f.copying("", "exactly-once", "REGISTRY").withDeadLetters(f.b)
	p.start(f.c.Addresses()...)
	f.write(`{"n":1}`, `{"n":"bad"}`, `{"n":2}`)
	f.problem("refuses the login")
	f.registry.Status.Store(0)
	f.redirect(f.problem("column n: expected an integer"), "dead-letter.topic", "dead")
	f.expect(avroOf(1, 1), avroOf(1, 2))
	letter := f.b.read("dead", 1)[0]
	contains(t, fmt.Sprintf("%s %s", letter.Value, letter.Headers), `{"n":"bad"}`, "__holdfast.errors.message column n")

	f.write(`{"n":3,"more":null}`)
	f.redirect(f.problem("registry.schema-ids=ID"), "registry.schema-ids", fmt.Sprint(f.registry.Register("out-value", "AVRO", wideSchema)))
	f.expect(avroOf(1, 1), avroOf(1, 2), avroOf(2, 3))
}

func TestFormats_ARejectedRowCanBeDiscarded(t *testing.T) {
	f := newFormats(t)
	f.write(`{"n":1}`, `{}`, `{"n":2}`)
	f.copying("", "exactly-once", "REGISTRY").start(f.c.Addresses()...)
	sink := f.problem("column n: expected a value")
	discard := &holdfastv1.DiscardOutputRequest{Job: "job", SinkId: sink.Id, Records: []uint64{0}, RequestId: "discard"}
	_, err := fmt.Sscan(sink.Problem.Metadata["checkpoint"]+" "+sink.Problem.Metadata["record"], &discard.Checkpoint, &discard.Records[0])
	require.NoError(t, err)
	_, err = holdfastv1.NewJobServiceClient(f.c.Conn(0)).DiscardOutput(t.Context(), discard)
	require.NoError(t, err)
	f.expect(avroOf(1, 1), avroOf(1, 2))
}

func TestFormats_TheRunnerEncodesAtLeastOnce(t *testing.T) {
	f := newFormats(t)
	program := func() *program {
		return f.copying("", "at-least-once", "REGISTRY").set("execution.record-errors.action", "skip")
	}
	f.write(`{"n":"bad"}`, `{"n":1}`)
	wait := program().start(f.c.Addresses()...)
	f.expect(avroOf(1, 1))
	f.write(`{"n":2,"more":null}`)
	end := wait()
	contains(t, fmt.Sprint(end.ExitStatus, " ", end.Message), "78 ", `field "more"`)

	f.registry.Register("out-value", "AVRO", wideSchema)
	program().start(f.c.Addresses()...)
	f.c.Until("the row that did not fit", func() error {
		if got := strings.Join(values(f.b.read("out", 2)), ""); !strings.Contains(got, avroOf(2, 2)) {
			return fmt.Errorf("the topic has %q", got)
		}
		return nil
	})
}

func TestFormats_MistakesAreRefusedAtSubmission(t *testing.T) {
	f := newFormats(t)
	for want, p := range map[string]*program{
		`the subject "none"`:         f.copying("", "exactly-once", "REGISTRY"+property("registry.subject", "none")),
		`the subject "out-key"`:      f.copying("", "none", "REGISTRY"+property("key.format", "registry")),
		"registry.url is required":   f.copying("", "exactly-once", property("format", "registry")),
		"did you mean registry.user": f.copying("REGISTRY"+property("registry.usr", "u"), "none", ""),
		"is not set on this node":    f.copying("REGISTRY"+property("registry.token", "${env:HOLDFAST_SECRET_ABSENT}"), "none", ""),
	} {
		end := p.start(f.c.Addresses()...)()
		contains(t, fmt.Sprint(end.ExitStatus, " ", end.Message), "78 ", want)
	}
}
