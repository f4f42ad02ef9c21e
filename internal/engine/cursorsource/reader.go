package cursorsource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// emptyWait is the default pause after an empty page, and pollWait is the longest that Poll waits for a split to be due.
const emptyWait, pollWait = time.Second, 100 * time.Millisecond

// A `place` records how far a split has been read. Its encoding consists of a tag, the length of the name in one byte, the name,
// and the cursor.
type place struct {
	name   string
	cursor []byte
	ended  bool
}

const tagOpen, tagEnded = 'c', 'e'

func (p place) encode() []byte {
	tag := byte(tagOpen)
	if p.ended {
		tag = tagEnded
	}
	return slices.Concat([]byte{tag, byte(len(p.name))}, []byte(p.name), p.cursor)
}

func decodePlace(b []byte) (place, error) {
	if len(b) < 2 || b[0] != tagOpen && b[0] != tagEnded || len(b) < 2+int(b[1]) {
		return place{}, errors.New("the restored state belongs to another kind of source; give this source a new uid")
	}
	end := 2 + int(b[1])
	return place{name: string(b[2:end]), cursor: b[end:], ended: b[0] == tagEnded}, nil
}

type split struct {
	place
	// `records` counts the records read in all attempts.
	records int64
	due     time.Time
}

// A `reader` reads its splits in turn.
type reader struct {
	pages    Pages
	endless  bool
	restored map[string]place
	splits   []split
	// `state` holds the encoded place of each split. `last` is the split that was read most recently.
	state [][]byte
	last  int

	// `ends` holds the record count of each split whose last page was empty or final. It holds -1 for the other splits.
	mu   sync.Mutex
	ends []int64
}

// AddSplits implements source.SplitAdder.
func (r *reader) AddSplits(_ context.Context, splits []source.Split) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range splits {
		p, end := r.restored[s.Topic], int64(-1)
		p.name = s.Topic
		if p.ended {
			end = s.StartOffset
		}
		r.splits, r.state, r.ends = append(r.splits, split{place: p, records: s.StartOffset}), append(r.state, p.encode()), append(r.ends, end)
	}
	return nil
}

// Poll implements source.Reader. It blocks until the program's function returns.
func (r *reader) Poll(ctx context.Context, b *source.Batch, limit int) error {
	wait, open := pollWait, r.endless
	for range r.splits {
		r.last = (r.last + 1) % len(r.splits)
		s := &r.splits[r.last]
		if s.ended {
			continue
		}
		wait, open = min(wait, time.Until(s.due)), true
		if wait <= 0 {
			return r.read(ctx, r.last, b, limit)
		}
	}
	if !open {
		return io.EOF
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
	return nil
}

// `read` reads one page of split i.
func (r *reader) read(ctx context.Context, i int, b *source.Batch, limit int) error {
	s := &r.splits[i]
	before := s.records
	page, err := r.pages.Read(ctx, s.name, s.cursor, limit, func(value []byte, timestamp int64) {
		b.Append(source.Entry{Split: i, Offset: s.records, LeaderEpoch: -1, TimestampMillis: timestamp, Value: value})
		s.records++
	})
	if err == nil && len(page.Cursor) > maxCursorBytes {
		err = fmt.Errorf("a cursor may have at most %d bytes, got %d", maxCursorBytes, len(page.Cursor))
	}
	if err != nil {
		b.Reset()
		if why, ok := errors.AsType[*source.UnreadableError](err); ok {
			return &source.UnreadableError{Reason: fmt.Sprintf("read the split %q: %s", s.name, why.Reason)}
		}
		// The error is not wrapped: an io.EOF from the program's connection is not the end of the source.
		return fmt.Errorf("read the split %q: %s", s.name, err.Error())
	}
	if len(page.Cursor) > 0 {
		s.cursor = page.Cursor
	}
	empty := s.records == before
	if empty && page.Wait <= 0 {
		page.Wait = emptyWait
	}
	s.ended, s.due = page.End, time.Now().Add(page.Wait)
	r.state[i] = s.encode()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ends[i] = -1
	if empty || s.ended {
		r.ends[i] = s.records
	}
	return nil
}

// State implements source.StatefulReader.
func (r *reader) State() [][]byte { return slices.Clone(r.state) }

// Positions implements source.Reader.
func (r *reader) Positions(dst []source.Position) []source.Position {
	for i := range r.splits {
		dst = append(dst, source.Position{NextOffset: r.splits[i].records, LeaderEpoch: -1})
	}
	return dst
}

// HighWatermarks implements source.HighWatermarker.
func (r *reader) HighWatermarks(dst []int64) []int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return append(dst, r.ends...)
}

// CommitForDisplay implements source.Reader.
func (r *reader) CommitForDisplay([]source.Position) {}

// Close implements source.Reader.
func (r *reader) Close() error { return r.pages.Close() }
