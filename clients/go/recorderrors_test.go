package holdfast_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// line is a value and the offset that it comes from.
type line struct {
	text   string
	offset int64
}

// Offsets with these remainders by 100 fail: each at another place, by an error or a panic.
const (
	badRecord, badRecordPanics, badKey, badCount, badDigit, period = 7, 17, 27, 37, 47, 100
)

func fails(offset int64) bool {
	switch offset % period {
	case badRecord, badRecordPanics, badKey, badCount, badDigit:
		return true
	}
	return false
}

// failingCounter is counter whose work is done when it fails.
type failingCounter struct {
	counter
	seen *holdfast.ListState[int64]
	at   int64
}

func (c *failingCounter) Open(ctx holdfast.RuntimeContext) (err error) {
	if err = c.counter.Open(ctx); err == nil {
		c.seen, err = holdfast.GetListState(ctx, holdfast.ListStateDescriptor[int64]{Name: "seen"})
	}
	return err
}

func (c *failingCounter) FlatMap(v line, out holdfast.Collector[line]) error {
	var err error
	if v.offset%period == c.at {
		err = c.seen.Add(v.offset)
	}
	n, err2 := c.count.Value()
	err3 := c.count.Update(n + 1)
	out.Collect(line{fmt.Sprintf("%s=%d", v.text, n+1), v.offset})
	if v.offset%period == c.at {
		var none []int
		_ = none[v.offset]
	}
	return errors.Join(err, err2, err3)
}

func failingJob(ctx context.Context, c *faketest.Cluster, out *syncBuffer) error {
	env := testEnv(c.Addresses...)
	env.SetWorkingCopySize(3000)
	env.EnableCheckpointing(time.Second)
	env.OnRecordError(holdfast.DeadLetter(publishedSink{[]string{"broken"}}))
	lines := holdfast.FromSource(env, "source", datagen.NewSource(chaosOptions), func(r holdfast.Record) (line, error) {
		switch r.Offset % period {
		case badRecord:
			return line{}, errors.New("no record")
		case badRecordPanics:
			panic("at the record")
		}
		return line{string(r.Key), r.Offset}, nil
	})
	first := holdfast.FlatMap(holdfast.KeyBy(lines, func(v line) string {
		if v.offset%period == badKey {
			panic(errors.New("no key"))
		}
		return v.text
	}), "by-key", &failingCounter{at: badCount})
	second := holdfast.FlatMap(holdfast.KeyBy(first, func(v line) string { return lastDigit(v.text) }), "by-digit", &failingCounter{at: badDigit})
	holdfast.Map(second, "text", holdfast.MapFunc[line, string](func(v line) (string, error) { return v.text, nil })).PrintTo(out)
	holdfast.SinkTo(first, "keys", publishedSink{[]string{"keys"}}, func(v line, r *sink.Record) error {
		r.Value = append(r.Value, v.text...)
		return nil
	})
	return env.Execute(ctx, "failing")
}

// Streams break, checkpoints are aborted and the subtask moves: of records that fail nothing is left in any checkpoint, and
// each of them is published once as a dead letter.
func TestRecordErrors_OfRecordsThatFailNothingIsLeft(t *testing.T) {
	t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_SHARE", "1")
	for seed := uint64(1); seed <= 2; seed++ {
		c := newChaos(t, seed, faketest.Faults{Lose: 0.003, LoseAnswer: 0.003, HoldAck: 0.4, Abort: 0.2, Reassign: 0.01})
		c.Sinks = faketest.Sinks{MessageBytes: 20000, InFlight: 3, HoldAck: 0.5, PerRecord: 2}
		finishChaos(t, c, time.Minute, failingJob, func(t *testing.T, what string, v faketest.Version) {
			got := map[string]int64{}
			for k, b := range v.State {
				got[k] = int64(binary.LittleEndian.Uint64([]byte(b)))
			}
			if want := foldFailing(t, v.Positions); !maps.Equal(got, want) {
				t.Errorf("%s: the state is\n%v, want\n%v", what, got, want)
			}
			compareDeadLetters(t, what, v)
		})
	}
}

// foldFailing numbers the states of failingJob: each operator has two.
func foldFailing(t *testing.T, positions []*holdfastv1.Position) map[string]int64 {
	out := map[string]int64{}
	for cell, n := range fold(t, positions, fails) {
		state, key, _ := strings.Cut(cell, "/")
		if state == "2" {
			state = "3"
		}
		out[state+"/"+key] = n
	}
	return out
}

func compareDeadLetters(t *testing.T, what string, v faketest.Version) {
	t.Helper()
	want, good := map[string]string{}, 0
	for _, p := range v.Positions {
		for offset := range p.NextOffset {
			place := fmt.Sprintf("datagen/%d/%d", p.Partition, offset)
			switch offset % period {
			case badRecord:
				want[place] = "source *errors.errorString deserialize: no record"
			case badRecordPanics:
				want[place] = "source string panic: at the record"
			case badKey:
				want[place] = "by-key *errors.errorString panic: no key"
			case badCount:
				want[place] = "by-key runtime.boundsError panic: runtime error: index out of range"
			case badDigit:
				want[place] = "by-digit runtime.boundsError panic: runtime error: index out of range"
			default:
				good++
			}
		}
	}
	letters := v.Output["source-dead-letters"]
	for _, r := range letters {
		h := map[string]string{}
		for _, x := range r.Headers {
			h[strings.TrimPrefix(x.Key, "__holdfast.errors.")] = string(x.Value)
		}
		place := h["topic"] + "/" + h["partition"] + "/" + h["offset"]
		got := h["operator"] + " " + h["exception"] + " " + h["message"]
		if want[place] == "" || !strings.HasPrefix(got, want[place]) || h["job"] != "failing" || r.Key == nil || strings.Contains(got, "panic") == (h["stacktrace"] == "") {
			t.Fatalf("%s: the dead letter of %s says %q, want %q; all headers: %v", what, place, got, want[place], h)
		}
		delete(want, place)
	}
	if len(want) > 0 || len(v.Output["keys"]) != good {
		t.Fatalf("%s: %d dead letters are missing, and %d of %d results are there", what, len(want), len(v.Output["keys"]), good)
	}
}

func TestRecordErrors_FailNamesTheRecord(t *testing.T) {
	for name, fails := range map[string]struct {
		deserialize func(holdfast.Record) (string, error)
		key         func(string) string
		want        string
	}{
		"deserializer": {func(holdfast.Record) (string, error) { return "", errors.New("bad") }, nil, "operator source: deserialize: bad; value"},
		"key":          {nil, func(string) string { panic("no key") }, "operator counter: panic: no key; value"},
	} {
		h := faketest.NewHost(t)
		env := testEnv(h.Address)
		env.EnableCheckpointing(time.Hour)
		if fails.deserialize == nil {
			fails.deserialize = holdfast.SimpleStringSchema
		}
		if fails.key == nil {
			fails.key = func(s string) string { return s }
		}
		s := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Records: 5, Keys: 1}), fails.deserialize)
		holdfast.FlatMap(holdfast.KeyBy(s, fails.key), "counter", &counter{}).PrintTo(&syncBuffer{})
		execute(t, env)
		stream := h.AcceptWelcome()
		stream.Assign(&holdfastv1.Assign{
			FencingToken: 5, Attempt: 5, OperatorUid: "source", Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128, CheckpointsEnabled: true,
			Splits:   []*holdfastv1.Split{{Topic: "datagen", StartOffset: new(int64(3))}},
			StateIds: []*holdfastv1.StateId{{OperatorUid: "counter", StateName: "count", Id: 1}},
		})
		e := stream.Failed().GetError()
		if !strings.HasPrefix(e.GetMessage(), "datagen[0] offset 3: "+fails.want) || e.GetMetadata()["offset"] != "3" || e.GetMetadata()["topic"] != "datagen" {
			t.Errorf("%s: the failure is %v", name, e)
		}
	}
}

func TestRecordErrors_TooManyEndTheAttempt(t *testing.T) {
	t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_ACTION", "skip")
	t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_IN_A_ROW", "3")
	h := faketest.NewHost(t)
	env := testEnv(h.Address)
	env.EnableCheckpointing(time.Hour)
	calls := 0
	holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{Records: 100, Keys: 1}), func(holdfast.Record) (string, error) {
		calls++
		return "", errors.New("the database is away")
	}).PrintTo(&syncBuffer{})
	execute(t, env)
	stream := h.AcceptWelcome()
	stream.Assign(&holdfastv1.Assign{
		FencingToken: 5, Attempt: 5, OperatorUid: "source", Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128, CheckpointsEnabled: true,
		Splits: []*holdfastv1.Split{{Topic: "datagen", StartOffset: new(int64(0))}},
	})
	e := stream.Failed().GetError()
	want := "4 records in a row failed, which is more than execution.record-errors.tolerable-in-a-row allows; the last one: datagen[0] offset 3: "
	if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_TOO_MANY_FAILED_RECORDS || !strings.HasPrefix(e.GetMessage(), want) || calls != 4 {
		t.Errorf("after %d calls the failure is %v", calls, e)
	}
}

func TestRecordErrors_DeadLetterTopicOfTheSource(t *testing.T) {
	for topic, want := range map[string]string{
		"broken": "", "orders": "the source reads the dead-letter topic orders",
		"": "execution.record-errors.action is dead-letter: name a topic",
	} {
		t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_ACTION", "dead-letter")
		t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_DEAD_LETTER_TOPIC", topic)
		h := faketest.NewHost(t)
		var spec *holdfastv1.JobSpec
		h.Answer = func(r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
			spec = r.Spec
			return nil, errors.New("enough")
		}
		env := testEnv(h.Address)
		env.EnableCheckpointing(time.Hour)
		src := kafka.NewSource("orders", kafka.Properties{"bootstrap.servers": "127.0.0.1:1", "group.id": "g", "client.id": "c", "fetch.min.bytes": "1"})
		holdfast.FromSource(env, "orders", src, holdfast.SimpleStringSchema).PrintTo(&syncBuffer{})
		err := result(t, execute(t, env))
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("topic %q: %v, want %s", topic, err, want)
			}
			continue
		}
		last := spec.GetOperators()[len(spec.GetOperators())-1]
		if last.GetUid() != "orders-dead-letters" || last.GetInputs()[0].GetOperatorUid() != "orders" || last.GetSink().GetTopics()[0] != "broken" ||
			last.GetSink().GetDeliveryGuarantee() != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE ||
			spec.GetRecordErrorAction() != holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_DEAD_LETTER {
			t.Errorf("the specification is %v", spec)
		}
	}
}

// A function that panics after what it put out has failed says nothing about the next record.
func TestRecordErrors_APanicAfterAnErrorIsOver(t *testing.T) {
	h := faketest.NewHost(t)
	env := testEnv(h.Address)
	env.EnableCheckpointing(time.Hour)
	env.OnRecordError(holdfast.Skip())
	twice := holdfast.FlatMap(offsets(env, datagen.Options{Records: 3}), "twice", holdfast.FlatMapFunc[int64, int64](func(o int64, out holdfast.Collector[int64]) error {
		out.Collect(o)
		if o == 1 {
			panic("behind the error")
		}
		return nil
	}))
	out := &syncBuffer{}
	holdfast.Map(twice, "odd", holdfast.MapFunc[int64, int64](func(o int64) (int64, error) {
		if o == 1 {
			return 0, errors.New("odd")
		}
		return o, nil
	})).PrintTo(out)
	execute(t, env)
	stream := h.AcceptWelcome()
	stream.Assign(&holdfastv1.Assign{
		FencingToken: 5, Attempt: 5, OperatorUid: "source", Parallelism: 1, MaxParallelism: 128, KeyGroupEnd: 128, CheckpointsEnabled: true,
		Splits: []*holdfastv1.Split{{Topic: "datagen", StartOffset: new(int64(0)), StopOffset: new(int64(3))}},
	})
	stream.EndOfInput()
	if got := strings.Join(out.lines(), " "); got != "0 2" {
		t.Errorf("put out was %q", got)
	}
}
