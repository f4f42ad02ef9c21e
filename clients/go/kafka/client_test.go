package kafka

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/await"
)

// A login that is refused is no broker that is away. It may pass, where a secret is being rotated, and is final after
// some seconds.
func TestSource_LoginRefused(t *testing.T) {
	t.Parallel() // it waits, as do the next ones
	b, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "admin", "admin"), kfake.SeedTopics(1, testTopic))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	b.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) { // as Kafka answers
		b.KeepControl()
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, kmsg.StringPtr("Authentication failed: Invalid username or password")
		return resp, nil, true
	})
	s := NewSource(testTopic, Properties{"bootstrap.servers": b.ListenAddrs()[0], "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": "wrong"})
	began := time.Now()
	_, err = s.DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: quiet})
	if !errors.Is(err, source.ErrPermanent) || !strings.Contains(err.Error(), "refuse the login") || time.Since(began) < loginRefusedFor {
		t.Errorf("after %v: %v", time.Since(began), err)
	}
}

// A cluster that takes its time is asked again with more of it, as long as the user lets a request take.
func TestSource_SlowAnswers(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.cluster.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		b.cluster.SleepControl(func() { time.Sleep(firstLimit + 500*time.Millisecond) }) // a broker that answers after the first time-out
		return nil, nil, false
	})
	logs := &safeBuffer{}
	splits, err := b.source(nil).DiscoverSplits(t.Context(), source.DiscoverOptions{Logger: slog.New(slog.NewTextHandler(logs, nil))})
	if err != nil || len(splits) != 1 || logs.count("Kafka answers again") != 1 {
		t.Errorf("%v %v\n%s", splits, err, logs)
	}
}

// A coordinator that sleeps says that it is none, until something is written to its partition.
func TestSource_SleepingCoordinator(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	b.produce(0, "a", "b")
	b.commit("group", 0, 1)
	var awake atomic.Bool
	b.cluster.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		if awake.Load() {
			return nil, nil, false
		}
		resp, g := req.ResponseKind().(*kmsg.OffsetFetchResponse), kmsg.NewOffsetFetchResponseGroup()
		resp.ErrorCode, g.Group, g.ErrorCode = kerr.NotCoordinator.Code, "group", kerr.NotCoordinator.Code
		resp.Groups = append(resp.Groups, g)
		return resp, nil, true
	})
	b.cluster.ControlKey(int16(kmsg.ConsumerGroupHeartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		awake.Store(true)
		return nil, nil, false
	})
	if sp := resolved(t, b.source(nil))[0]; sp.StartOffset != 1 {
		t.Errorf("the source starts at %d", sp.StartOffset)
	}
	r := open(t, b.source(nil), b.of(0, 1))
	r.CommitForDisplay([]source.Position{{NextOffset: 2, LeaderEpoch: -1}})
	await.Until(t, patience, "a commit as before", func() bool { return b.committed("group", 0) == 2 })
}

func TestSource_LongestQuestion(t *testing.T) {
	for _, c := range []struct {
		p    Properties
		want time.Duration
	}{
		{nil, time.Minute},
		{Properties{"socket.timeout.ms": "5000"}, 5 * time.Second},
		{Properties{"request.timeout.ms": "7000"}, 7 * time.Second},
		{Properties{"request.timeout.ms": "7000", "default.api.timeout.ms": "90000"}, 90 * time.Second},
	} {
		p := Properties{"bootstrap.servers": "127.0.0.1:1"}
		for k, v := range c.p {
			p[k] = v
		}
		s := NewSource(testTopic, p)
		if _, err := s.Spec(); err != nil || s.longestQuestion() != c.want {
			t.Errorf("%v: %v, %v; want %v", c.p, s.longestQuestion(), err, c.want)
		}
	}
}

// Brokers may know requests that name topics by id, although their topics have none: a cluster that is not wholly
// upgraded to Kafka 2.8, and services that speak the protocol.
func TestSource_TopicsWithoutIDs(t *testing.T) {
	t.Parallel()
	v := kversion.Stable()
	v.SetMaxKeyVersion(int16(kmsg.Metadata), 9)
	b := newBroker(t, 1, kfake.MaxVersions(v))
	b.produce(0, "a", "b", "c", "d")
	r := open(t, b.source(nil), at(0, 0))
	read(t, r, 3)
	r.CommitForDisplay([]source.Position{{NextOffset: 3, LeaderEpoch: -1}})
	await.Until(t, patience, "the commit", func() bool {
		splits := resolved(t, b.source(nil))
		return splits[0].StartOffset == 3 && splits[0].Origin == source.Origin{ClusterID: "kfake"}
	})
}

// Starting offsets have no say where a job begins from a checkpoint, and the program's log tells so.
func TestSource_StartingOffsetsOfARestore(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1)
	for _, c := range []struct {
		s    *Source
		want int
	}{{b.source(nil), 0}, {b.source(nil).WithStartingOffsets(Earliest()), 1}} {
		logs := &safeBuffer{}
		_, err := c.s.DiscoverSplits(t.Context(), source.DiscoverOptions{
			ResolveOffsets: true, NewAtFirstOffset: true, Restored: true, Known: []source.Split{at(0, 0)}, Logger: slog.New(slog.NewTextHandler(logs, nil))})
		if err != nil || logs.count("the starting offsets of the source are not used") != c.want {
			t.Errorf("%v\n%s", err, logs)
		}
	}
}
