//go:build full

package languages

import (
	"bytes"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	gokafka "github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

// TestOnNodes_RecordsAreThoseOfKafka: a deserializer in Go and one in Python get all that a record has, null apart from empty. A
// property that nodes refuse ends the program for good.
func TestOnNodes_RecordsAreThoseOfKafka(t *testing.T) {
	python, _ := named(t, "python")[0].Operator()
	c, k := harness.Processes(t, harness.Options{}), kafka.Shared(t)
	topic, at := k.Topic("input", 2), time.Now().Truncate(time.Second)
	records := []*kgo.Record{
		{Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("1")}, {Key: "b"}, {Key: "a", Value: []byte{}}}},
		{Key: []byte{}},
		{Partition: 1, Value: []byte{}},
		{Partition: 1, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{0xff}}}},
	}
	var want []string
	for i, r := range records {
		r.Topic, r.Timestamp = topic, at.Add(time.Duration(i)*time.Millisecond)
		if err := k.Client().ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
		line := fmt.Sprint(topic, " ", r.Partition, r.Offset, r.Timestamp.UnixMilli(), " ", hex(r.Key), " ", hex(r.Value))
		for _, h := range r.Headers {
			line += " " + h.Key + "=" + hex(h.Value)
		}
		want = append(want, line)
	}
	inPython := func(properties gokafka.Properties) (string, string, int) {
		args := []string{filepath.Join(harness.ModuleRoot(t), "integration", "e2e", "languages", "testdata", "records.py"), harness.RandomName("job"), topic}
		for name, value := range properties {
			args = append(args, name+"="+value)
		}
		o := harness.StartProgram(t, python, args, c.Addresses(), "PYTHONPATH="+filepath.Join(harness.ModuleRoot(t), "clients", "python"))
		status := o.WaitExit(t)
		return o.Output(), o.Log(), status
	}
	inGo := func(properties gokafka.Properties) (string, string, int) {
		var out bytes.Buffer
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
		source := gokafka.NewSource(topic, properties).WithStartingOffsets(gokafka.Earliest()).WithBounded(gokafka.Latest()).OnNodes()
		holdfast.FromSource(env, "source", source, describe).PrintTo(&out)
		err := env.Execute(t.Context(), harness.RandomName("job"))
		return out.String(), fmt.Sprint(err), holdfast.ExitCode(err)
	}
	for language, run := range map[string]func(gokafka.Properties) (string, string, int){"Go": inGo, "Python": inPython} {
		out, log, status := run(gokafka.Properties{"bootstrap.servers": k.Bootstrap})
		if got := slices.Sorted(slices.Values(strings.Split(strings.TrimSpace(out), "\n"))); status != 0 || !slices.Equal(got, want) {
			t.Errorf("%s ended with status %d and printed\n%q, want\n%q\n%s", language, status, got, want, log)
		}
		_, log, status = run(gokafka.Properties{"bootstrap.servers": k.Bootstrap, "security.protocol": "SSL", "ssl.ca.location": filepath.Join(t.TempDir(), "ca.pem")})
		if status != holdfast.ExitRefused || !strings.Contains(log, "ssl.ca.location") {
			t.Errorf("%s, with a property that names a file, ended with status %d and said: %s", language, status, log)
		}
	}
}

func describe(r holdfast.Record) (string, error) {
	line := fmt.Sprint(r.Topic, " ", r.Partition, r.Offset, r.TimestampMillis, " ", hex(r.Key), " ", hex(r.Value))
	for _, h := range r.Headers() {
		line += " " + h.Key + "=" + hex(h.Value)
	}
	return line, nil
}

func hex(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("[%x]", b)
}

// TestOnNodes_ANewVersionChangesWhoReads: a running job goes to the nodes with its source, and comes back, with each result once.
func TestOnNodes_ANewVersionChangesWhoReads(t *testing.T) {
	languages, r := named(t, "go", "go-on-nodes", "go"), newRun(t)
	stop, env := r.Feed.Flow(1, 20*time.Millisecond), r.Env
	for i, l := range languages {
		r.Program, r.Env = program(l, r), append(slices.Clone(env), fmt.Sprint("HOLDFAST_RELEASE=", i))
		o := r.Start()
		harness.Until(t, "output of "+l.Name, func() error {
			if o.Output() == "" {
				return fmt.Errorf("it has logged: %s", o.Log())
			}
			return nil
		})
		r.WaitProgress()
	}
	stop()
	r.Conclude()
}
