package holdfast_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
)

// publishedSink is a sink of the guarantee exactly-once, as the job's specification has
// it. Nothing can be opened.
type publishedSink struct{ topics []string }

func (s publishedSink) Spec() (sink.Spec, error) {
	return sink.Spec{Connector: "kafka", Topics: s.topics, Guarantee: sink.ExactlyOnce}, nil
}

func (s publishedSink) Open(context.Context, sink.OpenOptions) (sink.Writer, error) {
	return nil, errors.New("a sink of the guarantee exactly-once is opened")
}

// sinkChaosJob is chaosJob whose results go to two sinks: one between the two operators,
// and one behind both, whose records are in two topics and now and then large.
func sinkChaosJob(ctx context.Context, c *faketest.Cluster, _ *syncBuffer) error {
	env := holdfast.GetExecutionEnvironment(
		holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.SetWorkingCopySize(3000)
	env.EnableCheckpointing(time.Second)
	keys := holdfast.FromSource(env, "source", datagen.NewSource(chaosOptions), func(r holdfast.Record) (string, error) {
		return string(r.Key), nil
	})
	same := func(v string) string { return v }
	first := holdfast.FlatMap(holdfast.KeyBy(keys, same), "by-key", &counter{})
	second := holdfast.FlatMap(holdfast.KeyBy(first, lastDigit), "by-digit", &counter{})
	holdfast.SinkTo(first, "keys", publishedSink{[]string{"keys"}}, holdfast.SimpleStringSerializer)
	holdfast.SinkTo(second, "digits", publishedSink{[]string{"even", "odd"}}, func(line string, r *sink.Record) error {
		digit, n, _ := cutLast(line)
		if strings.Contains("13579", digit) {
			r.Topic = "odd"
		}
		r.Key, r.Value = []byte(digit), append(r.Value, n...)
		if strings.HasSuffix(n, "7") {
			r.Headers = append(r.Headers, sink.Header{Key: "padding", Value: make([]byte, 500)})
		}
		return nil
	})
	return env.Execute(ctx, "sink-chaos")
}

// TestChaos_OutputIsPublishedOnce breaks streams, aborts checkpoints and moves the
// subtask: what is published with each checkpoint are the results of the records before
// its cut, each once and in the order of its key.
func TestChaos_OutputIsPublishedOnce(t *testing.T) {
	for seed := uint64(1); seed <= 4; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			c := newChaos(t, seed, faketest.Faults{Lose: 0.003, LoseAnswer: 0.003, FenceOwn: 0.002, HoldAck: 0.4, Abort: 0.2, Reassign: 0.01})
			c.Sinks = faketest.Sinks{MessageBytes: 2000, InFlight: uint32(seed) + 1, HoldAck: 0.5, PerRecord: 2}
			finishChaos(t, c, 2*time.Minute, sinkChaosJob, func(t *testing.T, what string, v faketest.Version) {
				if what == "the end" { // what counts at the other cuts is their output
					compare(t, what, v)
				}
			})
			p := published{counts: map[string]int64{}, read: map[string]int{}}
			versions := c.Versions()
			for _, id := range slices.Sorted(maps.Keys(versions)) {
				p.compare(t, fmt.Sprintf("checkpoint %d", id), versions[id])
			}
			p.compare(t, "the end", *c.Final)
			t.Logf("%d batches", c.Sinks.Batches)
		})
	}
}

// published is what was published through one checkpoint after the other.
type published struct {
	// counts are by the cell of state that counts the same.
	counts map[string]int64
	// read is how many records of each sink were taken.
	read map[string]int
}

// compare takes what is new with a checkpoint, and compares with the state of the same
// cut: a count of n has put out the numbers from 1 to n.
func (p *published) compare(t *testing.T, what string, v faketest.Version) {
	t.Helper()
	for _, r := range v.Output["keys"][p.read["keys"]:] {
		key, n, _ := strings.Cut(string(r.Value), "=")
		p.take(t, what, "1/"+key, n)
	}
	for _, r := range v.Output["digits"][p.read["digits"]:] {
		digit, n := string(r.Key), string(r.Value)
		p.take(t, what, "2/"+digit, n)
		if (r.Topic == "odd") != strings.Contains("13579", digit) || (len(r.Headers) == 1) != strings.HasSuffix(n, "7") {
			t.Fatalf("%s: %s of digit %s is in topic %s with %d headers", what, n, digit, r.Topic, len(r.Headers))
		}
	}
	p.read["keys"], p.read["digits"] = len(v.Output["keys"]), len(v.Output["digits"])
	want := map[string]int64{}
	for cell, value := range v.State {
		want[cell] = int64(binary.LittleEndian.Uint64([]byte(value)))
	}
	if !maps.Equal(p.counts, want) {
		t.Errorf("%s: published are\n%v, and the state of the cut says\n%v", what, p.counts, want)
	}
}

func (p *published) take(t *testing.T, what, cell, number string) {
	t.Helper()
	p.counts[cell]++
	if number != strconv.FormatInt(p.counts[cell], 10) {
		t.Fatalf("%s: number %s of %s is the %d. that is published", what, number, cell, p.counts[cell])
	}
}
