package librdkafka

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	ck "github.com/confluentinc/confluent-kafka-go/v2/kafka"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/integration/e2e/kafkaread"
	"github.com/holdfast-io/holdfast/internal/testseed"
)

func TestReader_OffsetsAreNeverLibrdkafkasAffair(t *testing.T) {
	c := consumerConfig(map[string]string{"group.id": "g", "enable.auto.offset.store": "true", "auto.offset.reset": "earliest"})
	if c["group.id"] == "g" || c["enable.auto.commit"] != false || c["enable.auto.offset.store"] != false || c["auto.offset.reset"] != "error" {
		t.Fatalf("config is %v", c)
	}
}

func TestReader_AFullQueueDoesNotHoldFetchesForASecond(t *testing.T) {
	const name = "fetch.queue.backoff.ms"
	if own, given := consumerConfig(nil)[name], consumerConfig(map[string]string{name: "500"})[name]; own != "10" || given != "500" {
		t.Fatalf("%s is %v by default, and %v where 500 is given", name, own, given)
	}
}

// What follows the last record may be of a later leader epoch than that.
func TestReader_EndAfterTheLastRecordHasNoLeaderEpoch(t *testing.T) {
	r := newReader(nil, engine.ClientOptions{})
	r.take([]source.Split{{Topic: "t", Resolved: true, LeaderEpoch: -1}})
	var b source.Batch
	record := &ck.Message{TopicPartition: ck.TopicPartition{Topic: new("t"), Offset: 0, LeaderEpoch: new(int32(3))}}
	for _, c := range []struct {
		event ck.Event
		want  source.Position
	}{
		{record, source.Position{NextOffset: 1, LeaderEpoch: 3}},
		{ck.PartitionEOF{Topic: new("t"), Offset: 1}, source.Position{NextOffset: 1, LeaderEpoch: 3}},
		{ck.PartitionEOF{Topic: new("t"), Offset: 2}, source.Position{NextOffset: 2, LeaderEpoch: -1}},
	} {
		if err := r.handle(&b, c.event); err != nil {
			t.Fatal(err)
		}
		if got := r.Positions(nil)[0]; got != c.want {
			t.Errorf("after %v the position is %v, want %v", c.event, got, c.want)
		}
	}
}

func TestSink_IdempotenceNeedsAllAcks(t *testing.T) {
	for acks, idempotent := range map[string]any{"all": "true", "-1": "true", "1": nil} {
		if got := producerConfig(map[string]string{"acks": acks})["enable.idempotence"]; got != idempotent {
			t.Errorf("with acks %s enable.idempotence is %v", acks, got)
		}
	}
}

// Both engines give the records of random topics that the consumer of franz-go gives.
func TestReader_GivesWhatOthersGive(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(3))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	kafkaread.Compare(t, kafkaread.Brokers{Servers: c.ListenAddrs(), Compact: c.Compact}, 6, testseed.First(),
		map[string]kafkaread.Open{"columnar": kafkaread.Source(kafka.Columnar), "librdkafka": kafkaread.Source(kafka.Librdkafka)})
}

// librdkafka knows no properties for a token: it asks, and gets that of the program.
func TestReader_AsksForTokens(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // nobody answers there
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	payload := base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"sub": "billing", "exp": %d}`, time.Now().Add(time.Hour).Unix()))
	var asked atomic.Int32
	r, err := librdkafka{}.Reader(engine.ClientOptions{
		Properties: map[string]string{"bootstrap.servers": l.Addr().String(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"},
		Log:        func(string, ...any) {},
		Token: func(context.Context) (string, map[string]string, error) {
			asked.Add(1)
			return "e30." + payload + ".", map[string]string{"pool": "p"}, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var b source.Batch
	for deadline := time.Now().Add(time.Minute); asked.Load() == 0; {
		if err := r.Poll(t.Context(), &b, 1, 1); err != nil || time.Now().After(deadline) {
			t.Fatalf("no token was asked for: %v", err)
		}
	}
	if err := r.Poll(t.Context(), &b, 1, 1); errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("the token was not taken: %v", err)
	}
}

func TestReader_TokensSayHowLongTheyAreValid(t *testing.T) {
	payload := base64.RawURLEncoding.EncodeToString([]byte(`{"sub": "billing", "exp": 1700000000}`))
	if subject, until := claims("e30." + payload + ".x"); subject != "billing" || until.Unix() != 1_700_000_000 {
		t.Errorf("the token is of %q until %v", subject, until)
	}
	if _, until := claims("opaque"); time.Until(until) < time.Minute {
		t.Errorf("a token that says nothing is valid until %v", until)
	}
}

// A login that brokers refuse ends the attempt after a while, with that reason.
func TestSink_RefusedLogin(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "out"), kfake.EnableSASL())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return resp, nil, true
	})
	failed := make(chan struct{}, 10)
	s := kafka.NewSink("out", kafka.Properties{
		"engine": "librdkafka", "bootstrap.servers": c.ListenAddrs()[0],
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "me", "sasl.password": "hunter2",
	})
	w, err := s.Open(t.Context(), sink.OpenOptions{Logger: slog.New(slog.DiscardHandler), Notify: func() { failed <- struct{}{} }})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if err := w.Write(sink.Batch(nil).Append(&sink.Record{Value: []byte("x")})); err != nil {
		t.Fatal(err)
	}
	select {
	case <-failed:
	case <-time.After(refusedFor + time.Minute):
		t.Fatal("nothing ends the attempt")
	}
	_, err = w.Safe()
	if !errors.Is(err, sink.ErrPermanent) || !strings.Contains(err.Error(), "refuse the login: SASL_AUTHENTICATION_FAILED") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the attempt ends with %v", err)
	}
}
