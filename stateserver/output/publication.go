package output

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// publication is one assignment of a sink to this process. It implements [publish.Sink].
type publication struct {
	p      *Publishers
	key    publicationKey
	spec   *holdfastv1.SinkSpec
	log    *slog.Logger
	cancel context.CancelFunc
	// troubled: the last that was recorded is a problem.
	troubled atomic.Bool

	mu      sync.Mutex
	client  *kafkaClient
	changed chan struct{} // closed at the next change
	last    sequenceMark
	seen    map[uint64]time.Time // when this process first saw a unit
}

// sequenceMark is what of a publication a publisher waits for.
type sequenceMark struct {
	first, last, published, resolved uint64
	units                            int
	opened, hasResolved, problem     bool
}

func (w *publication) use(c *kafkaClient) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.client = c
}

// saw takes what the log says now.
func (w *publication) saw(d coordinator.Publication) {
	m := sequenceMark{published: d.Published, units: len(d.Units), opened: d.Opened, problem: d.Problem != nil}
	if n := len(d.Units); n > 0 {
		m.first, m.last = d.Units[0].CheckpointId, d.Units[n-1].CheckpointId
	}
	if d.Resolved != nil {
		m.resolved, m.hasResolved = *d.Resolved, true
	}
	w.mu.Lock()
	news := m != w.last
	held := m.units >= coordinator.MaxUnits && w.last.units < coordinator.MaxUnits
	w.last = m
	if n := len(d.Units); n > 0 && news {
		for i := n - 1; i >= 0 && w.seen[d.Units[i].CheckpointId].IsZero(); i-- {
			w.seen[d.Units[i].CheckpointId] = time.Now()
		}
	}
	w.mu.Unlock()
	if held {
		w.log.Warn("periodic checkpoints of the job are paused until output of the sink is published", "units", m.units, "problem", d.Problem.GetMessage())
	}
	if news {
		w.notify()
	}
}

func (w *publication) notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.changed)
	w.changed = make(chan struct{})
}

// Changed implements [publish.Sink].
func (w *publication) Changed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.changed
}

func (w *publication) read() (d coordinator.Publication, ok bool) {
	w.p.node.Read(func(m *coordinator.Machine, _ *keyed.Store) {
		d, ok = m.PublicationOf(w.key.job, w.key.sink, w.key.token)
	})
	return d, ok
}

// Sequence implements [publish.Sink].
func (w *publication) Sequence() (publish.Sequence, bool) {
	d, ok := w.read()
	if !ok {
		return publish.Sequence{}, false
	}
	s := publish.Sequence{
		Opened: d.Opened, OpenedUnknown: d.OpenedUnknown, Published: d.Published, PublishedHash: d.PublishedHash,
		Border: d.Border, Close: d.Close, Resolved: d.Resolved, Problem: d.Problem, MarkerTopics: d.MarkerTopics,
	}
	for _, u := range d.Units {
		x := publish.Unit{ID: u.CheckpointId, Prev: u.Prev, Records: u.Records, Size: u.Size}
		copy(x.Hash[:], u.Sha256)
		copy(x.SequenceHash[:], u.SequenceSha256)
		s.Units = append(s.Units, x)
		if len(u.Discarded) > 0 {
			if s.Discarded == nil {
				s.Discarded = map[uint64][]uint64{}
			}
			s.Discarded[x.ID] = u.Discarded
		}
	}
	return s, true
}

// Confirmed implements [publish.Sink].
func (w *publication) Confirmed(ctx context.Context) (publish.Sequence, bool, error) {
	index, err := w.p.node.ReadIndex(ctx)
	if err == nil {
		err = w.p.node.WaitApplied(ctx, index)
	}
	if err != nil {
		return publish.Sequence{}, false, fmt.Errorf("ask the leader how far the log is: %w", err)
	}
	s, ok := w.Sequence()
	return s, ok, nil
}

// Open implements [publish.Sink].
func (w *publication) Open(ctx context.Context, u publish.Unit) (io.ReadCloser, error) {
	d, ok := w.read()
	if !ok {
		return nil, publish.ErrNotCurrent
	}
	for _, x := range d.Units {
		if x.CheckpointId != u.ID {
			continue
		}
		f := x.Content.GetFile()
		if f == nil {
			return io.NopCloser(bytes.NewReader(x.Content.GetInline())), nil
		}
		return w.openFile(ctx, coordinator.UnitURL(d.BaseURL, f.Path))
	}
	return nil, fmt.Errorf("the output of checkpoint %d no longer needs to be published", u.ID)
}

// openFile opens a unit in the checkpoint storage, once there is a place for it.
func (w *publication) openFile(ctx context.Context, url string) (io.ReadCloser, error) {
	w.mu.Lock()
	places := w.client.open
	w.mu.Unlock()
	select {
	case places <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	dir, name := path.Split(url)
	st, release, err := w.p.storages.get(dir, func() (storage.Storage, error) {
		return w.p.directories.Open(context.WithoutCancel(ctx), strings.TrimSuffix(dir, "/"))
	})
	if err != nil {
		<-places
		return nil, err
	}
	r, err := st.Open(ctx, name, 0, -1) // not storage.Open: the publisher compares size and hash
	if err != nil {
		release()
		<-places
		return nil, fmt.Errorf("open %s: %w", url, err)
	}
	return &unitReader{ReadCloser: r, done: sync.OnceFunc(func() {
		release()
		<-places
	})}, nil
}

// unitReader gives its place back.
type unitReader struct {
	io.ReadCloser
	done func()
}

// Close implements io.Closer.
func (r *unitReader) Close() error {
	defer r.done()
	return r.ReadCloser.Close()
}

// record proposes what was found or done, and waits until this node shows it.
func (w *publication) record(ctx context.Context, r *internalv1.RecordSink) error {
	r.JobId, r.SinkId, r.Token, r.TimeMs = w.key.job, w.key.sink, w.key.token, w.p.node.Now().UnixMilli()
	_, index, e := w.p.node.Do(ctx, &internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: r}})
	switch {
	case e.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_FENCED:
		return publish.ErrNotCurrent
	case e != nil:
		return errors.New(e.Message)
	}
	return w.p.node.WaitApplied(ctx, index)
}

// Opened implements [publish.Sink].
func (w *publication) Opened(ctx context.Context) error {
	return w.record(ctx, &internalv1.RecordSink{What: &internalv1.RecordSink_Opened{Opened: true}})
}

// Published implements [publish.Sink].
func (w *publication) Published(ctx context.Context, id uint64) error {
	committed := time.Now()
	before, _ := w.read()
	if err := w.record(ctx, &internalv1.RecordSink{What: &internalv1.RecordSink_Published{Published: id}}); err != nil {
		return err
	}
	w.troubled.Store(false)
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, u := range before.Units {
		if u.CheckpointId > id {
			break
		}
		seen, ok := w.seen[u.CheckpointId]
		if !ok {
			seen = now // it was published before step had seen it
		}
		w.p.metrics.published(u, now.Sub(seen))
		w.p.committed(w.key.sink, w.spec.GetTopics(), u, seen, committed)
		delete(w.seen, u.CheckpointId)
	}
	return nil
}

// Closed implements [publish.Sink].
func (w *publication) Closed(ctx context.Context) error {
	return w.record(ctx, &internalv1.RecordSink{What: &internalv1.RecordSink_Closed{Closed: true}})
}

// Problem implements [publish.Sink].
func (w *publication) Problem(ctx context.Context, problem *holdfastv1.Error) error {
	w.troubled.Store(problem != nil)
	if problem == nil {
		problem = &holdfastv1.Error{}
	}
	return w.record(ctx, &internalv1.RecordSink{What: &internalv1.RecordSink_Problem{Problem: failure.Clip(problem)}})
}
