package kafkaconf_test

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

// parse reads name=value, with ; between.
func parse(text string) map[string]string {
	given := map[string]string{}
	for _, p := range strings.Split(text, ";") {
		if name, value, ok := strings.Cut(p, "="); ok {
			given[name] = value
		}
	}
	return given
}

func TestConsumer_Fetch(t *testing.T) {
	for given, want := range map[string]kafkaconf.Fetch{
		"":                                 {ReadCommitted: true},
		"isolation.level=read_committed":   {ReadCommitted: true},
		"isolation.level=READ_UNCOMMITTED": {},
		"fetch.max.bytes=1000;max.partition.fetch.bytes=2000;fetch.min.bytes=3;fetch.wait.max.ms=40;queued.max.messages.kbytes=5;client.rack=r": {
			ReadCommitted: true, MaxBytes: 1000, PartitionBytes: 2000, MinBytes: 3, MaxWait: 40 * time.Millisecond, HeldBytes: 5 << 10, Rack: "r",
		},
		"fetch.message.max.bytes=2000": {ReadCommitted: true, PartitionBytes: 2000},
		// kgo reads no answer beyond 1 GiB.
		"fetch.max.bytes=2147483135": {ReadCommitted: true, MaxBytes: 1<<30 - 1<<20},
		"group.id=g;auto.offset.reset=earliest;partition.discovery.interval.ms=0;commit.offsets.on.checkpoint=false": {ReadCommitted: true},
		"check.crcs=false;enable.auto.commit=false;queued.min.messages=1;socket.nagle.disable=true;debug=all":        {ReadCommitted: true},
	} {
		p := parse(given)
		p["bootstrap.servers"] = "a:1"
		if _, got, err := kafkaconf.Consumer(p); err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", given, got, err, want)
		}
	}
}

// The options say what the properties say.
func TestConsumer_Options(t *testing.T) {
	for _, c := range []struct {
		given  string
		option any
		want   any
	}{
		{"", kgo.ClientID, "holdfast"},
		{"client.id=me", kgo.ClientID, "me"},
		{"", kgo.RequestTimeoutOverhead, 30 * time.Second},
		{"socket.timeout.ms=5000", kgo.RequestTimeoutOverhead, 5 * time.Second},
		{"socket.timeout.ms=5000", kgo.DialTimeout, 5 * time.Second},
		{"", kgo.BrokerMaxReadBytes, int32(100 << 20)},
		{"fetch.max.bytes=200000000", kgo.BrokerMaxReadBytes, int32(200000000 + 1<<20)},
		{"receive.message.max.bytes=300000000", kgo.BrokerMaxReadBytes, int32(300000000)},
		{"fetch.max.bytes=2147483135", kgo.BrokerMaxReadBytes, int32(1 << 30)},
	} {
		p := parse(c.given)
		p["bootstrap.servers"] = "a,PLAINTEXT://b:1" // a has the usual port
		opts, _, err := kafkaconf.Consumer(p)
		if got := optionOf(t, opts, err, c.option); got != c.want {
			t.Errorf("%s: %v, want %v", c.given, got, c.want)
		}
		if got := optionOf(t, opts, err, kgo.SeedBrokers).([]string); strings.Join(got, ",") != "a:9092,b:1" {
			t.Errorf("the brokers are %q", got)
		}
	}
}

// optionOf returns what a client with the options has of one of them.
func optionOf(t *testing.T, opts []kgo.Opt, err error, option any) any {
	t.Helper()
	require.NoError(t, err)
	client, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	defer client.Close()
	return client.OptValue(option)
}

// What franz-go cannot do, and librdkafka may, is told apart by the error, and named. What
// librdkafka passes over is passed over.
func TestConsumer_Understood(t *testing.T) {
	dir := t.TempDir()
	authority := string(tlstest.NewCA(t, "brokers").PEM)
	tlstest.WriteFile(t, filepath.Join(dir, "ca.pem"), []byte(authority))
	for _, c := range []struct {
		given string
		want  string // "": understood
	}{
		{"no.such.property=x", "no.such.property is not a property of a consumer that the source understands"},
		{"fetch.min.byte=1", "did you mean fetch.min.bytes?"},
		{"security.protocol=ssl;ssl.crl.location=" + filepath.Join(dir, "ca.pem"), "ssl.crl.location has no list of revoked certificates in PEM"},
		{"security.protocol=sasl_ssl;sasl.username=x;sasl.password=y", "sasl.mechanism is missing: security.protocol is SASL_SSL, and the source has PLAIN"},
		{"security.protocol=sasl_ssl;sasl.mechanism=PLAIN;sasl.username=x", "sasl.password is missing"},
		{"security.protocol=hunter2", "security.protocol: it must be one of PLAINTEXT"},
		{"isolation.level=hunter2", "isolation.level: it must be one of read_committed, read_uncommitted"},
		{"fetch.wait.max.ms=x", "fetch.wait.max.ms: it must be a number of milliseconds, at least 1"},
		{"fetch.max.bytes=0x10", "fetch.max.bytes: it must be a number of bytes, from 1"},
		{"bootstrap.servers=", "bootstrap.servers: the list names no broker"},
		{"security.protocol=ssl;ssl.endpoint.identification.algorithm=", "it must be https or none"},
		{"security.protocol=ssl;ssl.ca.pem=hunter2", "ssl.ca.pem has no certificate in PEM"},

		{"security.protocol=ssl;ssl.ca.location=" + dir + "/ca.pem", ""},
		{"security.protocol=ssl;ssl.ca.location=" + dir, ""},
		{"security.protocol=ssl;ssl.ca.location=" + dir + "/ca.pem;ssl.ca.pem=" + authority, ""},
		{"security.protocol=ssl;ssl.ca.location=probe", ""},
		{"sasl.mechanism=GSSAPI;sasl.username=x;ssl.ca.location=/none", ""},
		{"security.protocol=ssl;sasl.mechanism=GSSAPI", ""},
	} {
		p := map[string]string{"bootstrap.servers": "a:1"}
		maps.Copy(p, parse(c.given))
		_, _, err := kafkaconf.Consumer(p)
		switch {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", c.given, err)
		case c.want != "" && (!errors.Is(err, kafkaconf.ErrNotUnderstood) || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: %v, want %q", c.given, err, c.want)
		case err != nil && strings.Contains(err.Error(), "hunter2"):
			t.Errorf("%s: a value is in %v", c.given, err)
		}
	}
}

// A file that is not there is in nobody's reach: librdkafka would not do better.
func TestConsumer_MissingFile(t *testing.T) {
	_, _, err := kafkaconf.Consumer(map[string]string{
		"bootstrap.servers": "a:1", "security.protocol": "SSL", "ssl.ca.location": filepath.Join(t.TempDir(), "ca.pem"),
	})
	if !errors.Is(err, fs.ErrNotExist) || errors.Is(err, kafkaconf.ErrNotUnderstood) || !strings.HasPrefix(err.Error(), "ssl.ca.location: ") {
		t.Errorf("it is %v", err)
	}
}
