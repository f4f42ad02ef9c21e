package kafka

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/require"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

// TestWriter_KnowsTheOldest of what waits, in whatever order partitions answer: its age ends an attempt, however
// many others are answered.
func TestWriter_KnowsTheOldest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &writer{limits: kafkaconf.Produce{Queue: kafkaconf.Queue{Records: 100, Bytes: 50}}}
		var model []*pending
		t.Repeat(map[string]func(*rapid.T){
			"write": func(*rapid.T) {
				p := &pending{raw: make([]byte, 10)}
				w.wait(p)
				model = append(model, p)
			},
			"answer": func(t *rapid.T) {
				if len(model) == 0 {
					t.Skip("no request waits for an answer: rapid chooses another step")
				}
				i := rapid.IntRange(0, len(model)-1).Draw(t, "which")
				if room := w.settle(model[i]); room != (len(model) == 5) {
					t.Errorf("room is %t with %d before", room, len(model))
				}
				model = append(model[:i:i], model[i+1:]...)
			},
			"": func(t *rapid.T) {
				if w.waits.Bytes != 10*len(model) {
					t.Fatalf("%d bytes wait, want %d", w.waits.Bytes, 10*len(model))
				}
				if len(model) == 0 {
					if w.oldest != nil || w.newest != nil {
						t.Fatal("something waits")
					}
					return
				}
				if w.oldest != model[0] || w.newest != model[len(model)-1] {
					t.Fatalf("the oldest is %p, want %p; the newest is %p, want %p", w.oldest, model[0], w.newest, model[len(model)-1])
				}
			},
		})
	})
}

// An attempt whose oldest record waits for too long ends, although others are answered all the time.
func TestWriter_OneSilentPartitionEndsTheAttempt(t *testing.T) {
	news := make(chan struct{}, 1)
	w := &writer{
		Generations: engine.NewGenerations(func() { news <- struct{}{} }), sink: NewSink("t", Properties{"bootstrap.servers": "b:1"}),
		connects: &connects{}, limits: kafkaconf.Produce{Timeout: 100 * time.Millisecond, Queue: kafkaconf.Queue{Records: 10, Bytes: 10}},
	}
	old := &pending{w: w, records: make([]kgo.Record, 1)}
	w.wait(old)
	w.overdue = time.AfterFunc(time.Hour, w.watch)
	w.overdue.Reset(w.limits.Timeout)
	for {
		p := &pending{w: w, records: make([]kgo.Record, 1)}
		w.wait(p)
		w.settle(p)
		select {
		case <-news:
			if _, err := w.Safe(); err == nil {
				t.Error("there is news, and no error")
			}
			return
		case <-time.After(time.Millisecond):
		}
	}
}

// A login that brokers refuse is waited for a while, and then ends the attempt with the reason and without the secret.
func TestWriter_RefusedLogin(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, kfake.EnableSASL(), kfake.User("PLAIN", "me", "right"))
	b.cluster.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return resp, nil, true
	})
	logs := &safeBuffer{}
	s := b.sink(Properties{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "me", "sasl.password": "hunter2"})
	failed := make(chan struct{}, 10)
	w, err := s.Open(t.Context(), sink.OpenOptions{Logger: slog.New(slog.NewTextHandler(logs, nil)), Notify: func() { failed <- struct{}{} }})
	require.NoError(t, err)
	defer w.Close()
	var batch sink.Batch
	require.NoError(t, w.Write(batch.Append(&sink.Record{Value: []byte("x")})))
	select {
	case <-failed:
	case <-time.After(patience + loginRefusedFor):
		t.Fatalf("nothing ends the attempt: %s", logs)
	}
	_, err = w.Safe()
	if !errors.Is(err, sink.ErrPermanent) || !strings.Contains(err.Error(), b.bootstrap+" refuses the login: SASL_AUTHENTICATION_FAILED") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the attempt ends with %v", err)
	}
	if logs.count("SASL_AUTHENTICATION_FAILED") == 0 {
		t.Errorf("the log does not say why nothing is written: %s", logs)
	}
}
