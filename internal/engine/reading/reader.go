// Package reading reads the source of a subtask. It polls the connector, keeps the readers of one source close together in time, and
// finds single records again for dead letters. It knows nothing of streams, attempts or checkpoints.
package reading

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/replay"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Options configures a Reader.
type Options struct {
	// Open holds the options that are passed to the source. The Reader sets Open.Notice.
	Open source.OpenOptions
	// MostRecords is the limit on the records of one poll.
	MostRecords int
	// Stateful is set for a source.Stateful.
	Stateful bool
	// Readings say which offsets the job reads itself. Replayed copies of those records are dropped (rule 8.8).
	Readings []*holdfastv1.Reading
	// Memory is charged for large records. It is nil outside a node.
	Memory *budget.Buffer
	// Convoy is nil if the reader need not keep pace with others. Name is the same for all readers of one source.
	Convoy *Convoy
	Name   string
}

// Step is the result of opening or polling a source.
type Step struct {
	Batch source.Batch
	// Ends are the positions after the batch.
	Ends []source.Position
	// State and Listing hold a stateful source's state and listing after the batch.
	State   [][]byte
	Listing source.Listing
	Notices []*holdfastv1.Notice
	// Err comes after the records of the batch. It is io.EOF at the end of a bounded source.
	Err error
}

// Reader reads the splits of one subtask. One goroutine calls Open, Poll, LeaveConvoy and Close. Another may call AddSplits at any time.
type Reader struct {
	source  source.Source
	options Options
	// `opened` is nil until the source is open.
	opened source.Reader
	// `member` is nil if the reader does not belong to a convoy.
	member *convoyMember
	limit  pollLimit
	// `ends` holds the positions after the last step. `notices` holds the notices that no step has reported yet.
	ends    []source.Position
	notices []*holdfastv1.Notice
	// `topics` holds the topic of each split that the connector has been given. `splits` is the number of those splits, for other
	// goroutines to read.
	topics []string
	splits atomic.Int32

	mu sync.Mutex
	// `added` holds the splits that the connector has not been given yet.
	added []source.Split
}

// NewReader returns a reader that is not open yet.
func NewReader(src source.Source, options Options) *Reader {
	r := &Reader{source: src, options: options, limit: pollLimit{most: options.MostRecords, adapts: options.Stateful}}
	r.options.Open.Notice = func(kind, text string) {
		options.Open.Logger.Warn(text)
		r.notices = append(r.notices, &holdfastv1.Notice{Kind: kind, Text: text})
	}
	if options.Convoy != nil {
		r.member = options.Convoy.join(options.Name)
	}
	return r
}

// Open opens the source. The returned step holds no records, but says where the splits begin.
func (r *Reader) Open(ctx context.Context) Step {
	opened, err := r.source.Open(ctx, r.options.Open)
	if err != nil {
		return Step{Err: err}
	}
	r.opened = opened
	r.noteSplits(r.options.Open.Splits)
	r.ends = opened.Positions(nil)
	return Step{Ends: slices.Clone(r.ends), State: r.state()}
}

// Poll waits until there are records, a position has moved, or ctx ends. Poll overwrites the step, and reuses the step's memory.
func (r *Reader) Poll(ctx context.Context, step *Step) {
	step.Batch.Reset()
	limit := r.limit.next()
	for step.Batch.Len() == 0 && step.Err == nil && ctx.Err() == nil {
		step.Err = r.passAddedSplits(ctx)
		if step.Err != nil {
			break
		}
		step.Err = r.opened.Poll(ctx, &step.Batch, limit)
		step.Ends = r.opened.Positions(step.Ends[:0])
		r.dropRepeats(&step.Batch)
		if r.options.Stateful || !slices.Equal(step.Ends, r.ends) || r.options.Memory.Err() != nil { // state may change without a record
			break
		}
	}
	if err := r.charge(&step.Batch); err != nil {
		*step = Step{Err: err}
		return
	}
	r.ends = append(r.ends[:0], step.Ends...)
	step.State = r.state()
	step.Notices = r.notices
	r.notices = nil
	if lister, ok := r.opened.(source.Lister); ok {
		step.Listing = lister.Listing()
	}
	r.keepPace(ctx, &step.Batch, limit)
	r.limit.polled(step.Batch.Len(), time.Now())
}

// `state` returns the state of a stateful source. It returns nil for any other source.
func (r *Reader) state() [][]byte {
	if !r.options.Stateful {
		return nil
	}
	return r.opened.(source.StatefulReader).State()
}

func (r *Reader) dropRepeats(b *source.Batch) {
	if len(r.options.Readings) == 0 {
		return
	}
	b.DeleteByHeader(replay.Header, func(split int, value []byte) bool {
		return replay.Repeats(r.options.Readings, r.topics[split], value)
	})
}

// backlogBytes is the batch size at which a reader is assumed to have a backlog, even if the batch has few records.
const backlogBytes = 1 << 20

// keepPace delays a backlog batch if this reader is ahead of the source's other readers.
func (r *Reader) keepPace(ctx context.Context, b *source.Batch, limit int) {
	if r.member == nil {
		return
	}
	var first, last int64
	if b.Len() >= limit || b.Bytes() >= backlogBytes {
		first, last = b.TimestampMillis(0), b.TimestampMillis(b.Len()-1)
	}
	r.member.wait(ctx, b.Len(), min(first, last), max(first, last))
}

// AddSplits gives the reader more splits. The reader starts reading them at its next poll.
func (r *Reader) AddSplits(splits []source.Split) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.added = append(r.added, splits...)
}

func (r *Reader) passAddedSplits(ctx context.Context) error {
	r.mu.Lock()
	added := r.added
	r.added = nil
	r.mu.Unlock()
	if len(added) == 0 {
		return nil
	}
	adder, ok := r.opened.(source.SplitAdder)
	if !ok {
		return fmt.Errorf("%d splits were added, but this source cannot add splits while it reads, so the attempt restarts with the new splits", len(added))
	}
	if err := adder.AddSplits(ctx, added); err != nil {
		return err
	}
	r.noteSplits(added)
	return nil
}

// noteSplits records splits that the connector has been given.
func (r *Reader) noteSplits(splits []source.Split) {
	for _, s := range splits {
		r.topics = append(r.topics, s.Topic)
	}
	r.splits.Add(int32(len(splits)))
}

// LeaveConvoy stops other readers from waiting for this one. Call it after the last poll.
func (r *Reader) LeaveConvoy() {
	if r.member != nil {
		r.member.leave()
	}
}

// Close closes the source if it was opened. A failure is only logged.
func (r *Reader) Close() {
	if r.opened != nil {
		closeReader(r.opened, r.options.Open.Logger)
	}
}

func closeReader(r source.Reader, log *slog.Logger) {
	defer func() {
		if v := recover(); v != nil {
			log.Error("the source panicked in Close", "panic", v)
		}
	}()
	if err := r.Close(); err != nil {
		log.Warn("closing the source failed", "error", err)
	}
}
