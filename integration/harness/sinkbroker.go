package harness

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/spool"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// SinkBroker is what a publisher needs of Kafka, in memory: topics, and markers that
// change together with them. Publish stands for [publish.Run] on every node, so that what
// hosts, log and machine do is tested without Kafka; what Kafka does, publish's own
// tests and the end-to-end ones.
type SinkBroker struct {
	mu      sync.Mutex
	away    bool
	changed chan struct{}
	markers map[string]sinkMarker // by sink id and first topic, those that are there
	topics  map[string][]Output
	wrong   error
}

// NewSinkBroker makes one.
func NewSinkBroker() *SinkBroker {
	return &SinkBroker{changed: make(chan struct{}), markers: map[string]sinkMarker{}, topics: map[string][]Output{}}
}

// SetAway makes the broker answer nothing, or answer again.
func (b *SinkBroker) SetAway(away bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.away = away
	close(b.changed)
	b.changed = make(chan struct{})
}

// Records are those of a topic, in their order.
func (b *SinkBroker) Records(topic string) []Output {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.topics[topic])
}

// Err returns the first thing that a publisher was given and must not be.
func (b *SinkBroker) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.wrong
}

// Publish is a stateserver.PublishFunc.
func (b *SinkBroker) Publish(ctx context.Context, id string, topics []string, s publish.Sink) error {
	for {
		changed := s.Changed()
		b.mu.Lock()
		back := b.changed
		b.mu.Unlock()
		again, err := b.round(ctx, id, topics, s)
		switch {
		case errors.Is(err, publish.ErrNotCurrent), errors.Is(err, errPublisherOver):
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case again && err == nil:
			continue
		}
		retry := time.NewTimer(50 * time.Millisecond)
		if err == nil {
			retry.Stop()
		}
		select {
		case <-changed:
		case <-back:
		case <-retry.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

var errPublisherOver = errors.New("the assignment is over")

// sinkMarker is what stands in Kafka of a sink.
type sinkMarker struct {
	n      uint64
	closed bool
}

// round does the next thing there is to do; false: nothing.
func (b *SinkBroker) round(ctx context.Context, sink string, topics []string, s publish.Sink) (again bool, err error) {
	seq, ok, err := s.Confirmed(ctx)
	if err != nil {
		return false, err
	}
	if !ok {
		return false, errPublisherOver
	}
	b.mu.Lock()
	id := sink + "@" + topics[0]
	marker, there := b.markers[id]
	for _, topic := range seq.MarkerTopics {
		if m, ok := b.markers[sink+"@"+topic]; ok && (!there || m.closed || m.n > marker.n) {
			marker, there = m, true
			b.markers[id] = m
		}
	}
	away := b.away
	b.mu.Unlock()
	switch {
	case away:
		return false, nil
	case !there && !seq.Opened:
		b.mark(id, sinkMarker{})
		return true, s.Opened(ctx)
	case !there:
		return b.ask(ctx, id, seq, s, "it is gone")
	case marker.closed && seq.Border <= marker.n:
		if s.Closed(ctx) == nil {
			return false, errPublisherOver
		}
		return b.ask(ctx, id, seq, s, "another job has closed it")
	case seq.Border > 0 && marker.n >= seq.Border && seq.Close:
		b.mark(id, sinkMarker{marker.n, true})
		return true, s.Closed(ctx)
	case seq.Border > 0 && marker.n >= seq.Border:
		return true, s.Published(ctx, marker.n)
	}
	return b.follow(ctx, id, topics, s, seq, marker.n)
}

// follow goes on behind a marker.
func (b *SinkBroker) follow(ctx context.Context, id string, topics []string, s publish.Sink, seq publish.Sequence, marker uint64) (again bool, err error) {
	if len(seq.Units) > 0 && seq.Units[0].Packed {
		inside, err := s.Unpack(ctx, seq.Units[0])
		if err != nil {
			return false, err
		}
		seq.Units = slices.DeleteFunc(slices.Concat(inside, seq.Units[1:]), func(u publish.Unit) bool { return u.ID <= seq.Published })
	}
	known := slices.ContainsFunc(seq.Units, func(u publish.Unit) bool { return u.ID == marker })
	switch {
	case marker != seq.Published && !known:
		return b.ask(ctx, id, seq, s, "it is none of the sequence")
	case marker != seq.Published:
		return true, s.Published(ctx, marker)
	case !seq.Opened || seq.Resolved != nil:
		return true, s.Opened(ctx)
	case len(seq.Units) == 0:
		return false, nil
	case seq.Units[0].Prev != marker:
		return false, b.fail("the marker of %s is %d, and the units are %v", id, marker, seq.Units)
	}
	return true, b.transact(ctx, id, topics, s, seq.Units[0])
}

// ask asks a person, or takes the answer.
func (b *SinkBroker) ask(ctx context.Context, id string, seq publish.Sequence, s publish.Sink, why string) (again bool, err error) {
	if seq.Resolved != nil {
		b.mark(id, sinkMarker{n: *seq.Resolved})
		return true, nil
	}
	if seq.Problem != nil {
		return false, nil
	}
	return false, s.Problem(ctx, &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST, Message: "the marker: " + why})
}

func (b *SinkBroker) mark(id string, m sinkMarker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.markers[id] = m
}

// transact puts a unit into the topics together with its marker.
func (b *SinkBroker) transact(ctx context.Context, id string, topics []string, s publish.Sink, u publish.Unit) error {
	records, err := b.read(ctx, len(topics), s, u)
	if errors.Is(err, storage.ErrNotFound) {
		// It may be published and gone meanwhile.
		seq, ok, confirmed := s.Confirmed(ctx)
		if confirmed == nil && ok && slices.ContainsFunc(seq.Units, func(x publish.Unit) bool { return x.ID == u.ID && !x.Packed }) {
			return b.fail("unit %d of %s is not there: %v", u.ID, id, err)
		}
	}
	if err != nil {
		return err
	}
	b.mu.Lock()
	if b.away || b.markers[id] != (sinkMarker{n: u.Prev}) {
		b.mu.Unlock()
		return errors.New("another publisher was here")
	}
	for _, r := range records {
		b.topics[topics[r.topic]] = append(b.topics[topics[r.topic]], r.Output)
	}
	b.markers[id] = sinkMarker{n: u.ID}
	b.mu.Unlock()
	return s.Published(ctx, u.ID)
}

type topicOutput struct {
	Output
	topic uint32
}

func (b *SinkBroker) read(ctx context.Context, topics int, s publish.Sink, u publish.Unit) (out []topicOutput, err error) {
	if u.Size == 0 {
		return nil, nil
	}
	in, err := s.Open(ctx, u)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	sum := sha256.New()
	frames := spool.NewReader(io.TeeReader(in, sum))
	for {
		batch, err := frames.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if err := spool.CheckBatch(batch, topics); err != nil {
			return nil, b.fail("unit %d: %v", u.ID, err)
		}
		keys, values := batch.Keys, batch.Values
		for i := range batch.KeyLengths {
			k, v := max(batch.KeyLengths[i], 1)-1, max(batch.ValueLengths[i], 1)-1 // 0 is null
			r := topicOutput{Output: Output{Key: string(keys[:k]), Value: string(values[:v])}}
			if len(batch.Topics) > 0 {
				r.topic = batch.Topics[i]
			}
			keys, values, out = keys[k:], values[v:], append(out, r)
		}
	}
	if uint64(len(out)) != u.Records || [sha256.Size]byte(sum.Sum(nil)) != u.Hash {
		return nil, b.fail("unit %d of %d records has %d, or another hash", u.ID, u.Records, len(out))
	}
	return out, nil
}

func (b *SinkBroker) fail(format string, args ...any) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.wrong == nil {
		b.wrong = fmt.Errorf(format, args...)
	}
	return b.wrong
}
