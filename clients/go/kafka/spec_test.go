package kafka

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSpec_CarriesNoSecrets(t *testing.T) {
	s := NewSource("topic", Properties{
		"bootstrap.servers": "127.0.0.1:1", "group.id": "g", "sasl.username": "user", "sasl.password": "hunter2",
		"client.id": "c",
	})
	spec, err := s.Spec()
	require.NoError(t, err)
	want := "map[auto.offset.reset:latest bootstrap.servers:127.0.0.1:1 group.id:g isolation.level:read_committed]"
	if spec.Connector != "kafka" || fmt.Sprint(spec.Topics) != "[topic]" || fmt.Sprint(spec.Properties) != want {
		t.Fatalf("spec is %v", spec)
	}
}

func TestSpec_ErrorsNameTheProperty(t *testing.T) {
	for name, p := range map[string]Properties{
		"no.such.property":   {"bootstrap.servers": "b:1", "no.such.property": "x"},
		"auto.offset.reset":  {"bootstrap.servers": "b:1", "auto.offset.reset": "sometimes"},
		"enable.auto.commit": {"bootstrap.servers": "b:1", "enable.auto.commit": "true"},
		"isolation.level":    {"bootstrap.servers": "b:1", "isolation.level": "some"},
		"bootstrap.servers":  {},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := NewSource("topic", p).Spec()
			if !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), name) {
				t.Fatalf("Spec returned %v", err)
			}
		})
	}
}

func TestSpec_ErrorsHideSecrets(t *testing.T) {
	err := withoutSecrets(errors.New(`Invalid value "hunter2" for sasl.password`), Properties{"sasl.password": "hunter2"})
	if strings.Contains(err.Error(), "hunter2") {
		t.Fatalf("the error tells the password: %v", err)
	}
}

func TestSpec_Engine(t *testing.T) {
	for _, c := range []struct {
		properties Properties
		env        string
		want       string // of the error; "": none
	}{
		{Properties{"engine": "columnar"}, "", ""},
		{Properties{"engine": "columnar", "sasl.mechanism": "OAUTHBEARER", "security.protocol": "SASL_SSL"}, "", "sasl.oauthbearer.token.endpoint.url"},
		{Properties{"engine": "java"}, "", `engine is "java", but must be columnar or librdkafka`},
		{nil, "java", `HOLDFAST_KAFKA_ENGINE is "java", but must be columnar or librdkafka`},
		{Properties{"engine": "columnar"}, "java", ""},
		{Properties{"statistics.interval.ms": "0"}, "", ""},
	} {
		t.Setenv(EnvEngine, c.env)
		p := Properties{"bootstrap.servers": "b:1"}
		maps.Copy(p, c.properties)
		_, err := NewSource("t", p).Spec()
		if c.want == "" && err != nil || c.want != "" && (!errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%v with %s=%s: %v, want %q", c.properties, EnvEngine, c.env, err, c.want)
		}
	}
}

// A program that asks for librdkafka and does not have it runs, and is warned once. So it is of properties that
// only librdkafka has.
func TestEngine_LibrdkafkaIsNotNeeded(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b")
	logs := &safeBuffer{}
	log := slog.New(slog.NewTextHandler(logs, nil))
	s := b.source(Properties{"engine": "librdkafka", "ssl.cipher.suites": "x", "queuing.strategy": "fifo"})
	for range 2 {
		r, err := s.Open(t.Context(), source.OpenOptions{Splits: []source.Split{at(0, 0)}, Logger: log})
		require.NoError(t, err)
		if got := read(t, r, 2); string(got.Value(1)) != "b" {
			t.Errorf("the second record is %q", got.Value(1))
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	want := 1
	if engine.Librdkafka != nil {
		want = 0
	}
	for _, text := range []string{"import github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka", "librdkafka properties: queuing.strategy, ssl.cipher.suites"} {
		if n := logs.count(text); n != want {
			t.Errorf("%q is logged %d times, want %d:\n%s", text, n, want, logs)
		}
	}
}
