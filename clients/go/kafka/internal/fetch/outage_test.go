package fetch_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

// lines are connections that can be cut. Their time is that of a synctest bubble.
type lines struct {
	kfake.VirtualNetwork
	mu    sync.Mutex
	cut   map[string]bool
	open  map[string][]net.Conn
	tries int // to connect to who is cut off
}

func (l *lines) dial(ctx context.Context, network, address string) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cut[address] {
		l.tries++
		return nil, errors.New("connection refused")
	}
	c, err := l.DialContext(ctx, network, address)
	if err == nil {
		l.open[address] = append(l.open[address], c)
	}
	return c, err
}

// off cuts brokers off, and on ends that.
func (l *lines) off(addresses ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range addresses {
		l.cut[a] = true
		for _, c := range l.open[a] {
			c.Close()
		}
		delete(l.open, a)
	}
}

func (l *lines) on() (tries int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.cut)
	return l.tries
}

// While brokers are away they are asked now and then, and once they are back they are read soon.
func TestReader_Outage(t *testing.T) {
	for _, all := range []bool{false, true} {
		t.Run(fmt.Sprint("all brokers ", all), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { outage(t, all) })
		})
	}
}

func outage(t *testing.T, all bool) {
	l := &lines{cut: map[string]bool{}, open: map[string][]net.Conn{}}
	c, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.Ports(1, 2, 3), kfake.ListenFn(l.Listen), kfake.SeedTopics(1, topic))
	require.NoError(t, err)
	defer c.Close()
	client := func(dial func(context.Context, string, string) (net.Conn, error)) *kgo.Client {
		k, err := kgo.NewClient(kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(dial), kgo.MaxVersions(fetch.MaxVersions()))
		require.NoError(t, err)
		return k
	}
	writer, k := client(l.DialContext), client(l.dial)
	defer writer.Close()
	defer k.Close()
	write := func() {
		require.NoError(t, writer.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
	}
	r := fetch.NewReader(t.Context(), k, fetch.Options{}, slog.New(slog.DiscardHandler))
	defer r.Close()
	r.Add([]source.Split{{Topic: topic}})
	var b source.Batch
	// reads polls for so long, or until there is a record.
	reads := func(within time.Duration) (after time.Duration, last error) {
		begin := time.Now()
		for b.Reset(); b.Len() == 0 && time.Since(begin) < within; {
			if err := r.Poll(t.Context(), &b, 10, 1<<20); err != nil {
				last = err
			}
		}
		return time.Since(begin), last
	}
	write()
	if _, err := reads(time.Minute); b.Len() != 1 {
		t.Fatalf("no record came: %v", err)
	}
	if all {
		l.off(c.ListenAddrs()...)
	} else {
		l.off(c.ListenAddrs()[c.LeaderFor(topic, 0)])
	}
	write()
	_, told := reads(30 * time.Second)
	tries := l.on()
	after, _ := reads(time.Minute)
	t.Logf("%d tries to connect in 30 s, told %v; read %v after the return", tries, told, after)
	if b.Len() != 1 || told == nil || fetch.IsFinal(told) {
		t.Errorf("%d records came, and the error %v", b.Len(), told)
	}
	if tries < 10 || tries > 100 {
		t.Errorf("%d tries to connect in 30 s", tries)
	}
	if after > 3*time.Second {
		t.Errorf("the record came %v after the return", after)
	}
}
