package slot

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/engine/replay"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// poller reads a source in a goroutine of its own, one batch ahead of the
// processing, so that a barrier never waits for the outside.
type poller struct {
	cancel context.CancelFunc
	full   chan *polled
	empty  chan *polled
	reader source.Reader
	// memory is nil outside a node.
	memory *budget.Buffer
	// added are splits that the reader was not given yet.
	mu    sync.Mutex
	added []source.Split
	// given is how many splits the reader has: a cut may have positions of more.
	given atomic.Int32
	// usable is set by the processing goroutine once it knows of the reader.
	usable bool
	// member is nil if the reader need not keep pace with others.
	member *convoyMember
	// most is the limit on the records of any poll.
	most int
	// stateful is set for a source.Stateful. notices come from the current poll.
	stateful bool
	notices  []*holdfastv1.Notice
	// readings are those of the job, and topics those of the reader's splits.
	readings []*holdfastv1.Reading
	topics   []string
}

// polled is one step of a reader: that it opened, a batch, or an error.
type polled struct {
	opened bool
	batch  source.Batch
	// ends are the positions behind the batch.
	ends []source.Position
	// state and listing are those of a stateful source.
	state   [][]byte
	listing source.Listing
	notices []*holdfastv1.Notice
	// input is the input_seq of what came from another subtask, and origins says where its records began.
	input   uint64
	origins origins
	// watermark is set in place of records.
	watermark *holdfastv1.Watermark
	err       error
}

// startPoller begins reading. The reader goes on until cancel, also while the
// program drains.
func startPoller(ctx context.Context, a *attempt, src source.Source) *poller {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &poller{cancel: cancel, full: make(chan *polled), empty: make(chan *polled, 2)}
	ctx, p.memory = a.slot.cfg.Memory.Hold(ctx, a.slot.cfg.JobID, budget.Readers)
	p.empty <- &polled{}
	p.empty <- &polled{}
	options := source.OpenOptions{
		Splits: slices.Clone(a.read.splits), CheckpointsEnabled: a.checkpoints(), AcceptGap: a.assign.GetAcceptGap(), Logger: a.log,
		JobID: a.slot.cfg.JobID, Subtask: int(a.assign.GetSubtaskIndex()), Parallelism: int(a.assign.GetParallelism()), Attempt: a.id,
		State: a.source.elements, StateBytes: a.slot.limits.operatorState, InOrder: a.assign.GetReadsInOrder(),
	}
	p.most, p.readings = a.slot.cfg.BatchRecords, a.assign.GetReadings()
	p.stateful = a.source.kept
	options.Notice = func(kind, text string) {
		a.log.Warn(text)
		p.notices = append(p.notices, &holdfastv1.Notice{Kind: kind, Text: text})
	}
	if c := a.slot.cfg.Convoy; c != nil && a.assign.GetEventTime() && !a.time.source.holds && len(a.assign.GetOutputs()) > 0 {
		p.member = c.join(a.assign.GetOperatorUid())
	}
	a.slot.readers.Go(func() { p.run(ctx, src, options) })
	return p
}

func (p *poller) run(ctx context.Context, src source.Source, options source.OpenOptions) {
	// The reader is not closed before the attempt is over, because it may be
	// asked to commit until then.
	defer func() {
		p.memory.Close() // other readers may have to finish before the attempt does
		<-ctx.Done()
		if p.reader != nil {
			closeReader(p.reader, options.Logger)
		}
	}()
	defer func() {
		if r := recover(); r != nil {
			p.deliver(ctx, &polled{err: fmt.Errorf("the source panicked: %w", Panic{Value: r, Stack: string(debug.Stack())})})
		}
	}()
	if p.member != nil {
		defer p.member.leave()
	}
	reader, err := src.Open(ctx, options)
	if err != nil {
		p.deliver(ctx, &polled{err: err})
		return
	}
	p.reader = reader
	p.gave(options.Splits)
	ends := reader.Positions(nil)
	if !p.deliver(ctx, &polled{opened: true, ends: slices.Clone(ends), state: p.state()}) {
		return
	}
	p.poll(ctx, reader, ends)
}

// state returns that of the reader, or nil if the source is not stateful.
func (p *poller) state() [][]byte {
	if !p.stateful {
		return nil
	}
	return p.reader.(source.StatefulReader).State()
}

func (p *poller) poll(ctx context.Context, reader source.Reader, ends []source.Position) {
	limit, records, polledAt := 0, 0, time.Now()
	for {
		var b *polled
		select {
		case b = <-p.empty:
		case <-ctx.Done():
			return
		}
		b.batch.Reset()
		if limit = nextLimit(limit, records, p.most, time.Since(polledAt)); !p.stateful {
			limit = p.most
		}
		for b.batch.Len() == 0 && b.err == nil && ctx.Err() == nil {
			if b.err = p.giveAdded(ctx, reader); b.err != nil {
				break
			}
			b.err = reader.Poll(ctx, &b.batch, limit)
			b.ends = reader.Positions(b.ends[:0])
			p.dropRepeats(b)
			if p.stateful || !slices.Equal(b.ends, ends) || p.memory.Err() != nil { // state may change without a record
				break
			}
		}
		if err := p.charge(&b.batch); err != nil {
			p.deliver(ctx, &polled{err: err})
			return
		}
		ends = append(ends[:0], b.ends...)
		b.state, b.notices, p.notices = p.state(), p.notices, nil
		if lister, ok := reader.(source.Lister); ok {
			b.listing = lister.Listing()
		}
		p.keepPace(ctx, &b.batch, limit)
		records, polledAt = b.batch.Len(), time.Now()
		failed := b.err != nil
		if !p.deliver(ctx, b) || failed {
			return
		}
		p.awaitLargeRecords(ctx)
	}
}

// dropRepeats removes the replayed records whose originals the job reads itself (rule 8.8).
func (p *poller) dropRepeats(b *polled) {
	if len(p.readings) > 0 {
		b.batch.DeleteByHeader(replay.Header, func(split int, value []byte) bool { return replay.Repeats(p.readings, p.topics[split], value) })
	}
}

// backlogBytes is the size from which a batch shows that its reader has a backlog, even if it has few records.
const backlogBytes = 1 << 20

// keepPace delays a batch of a backlog that is ahead of the source's other readers.
func (p *poller) keepPace(ctx context.Context, b *source.Batch, most int) {
	if p.member == nil {
		return
	}
	var first, last int64
	if b.Len() >= most || b.Bytes() >= backlogBytes {
		first, last = b.TimestampMillis(0), b.TimestampMillis(b.Len()-1)
	}
	p.member.wait(ctx, b.Len(), min(first, last), max(first, last))
}

// add gives the reader more splits before its next poll.
func (p *poller) add(splits []source.Split) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.added = append(p.added, splits...)
}

func (p *poller) giveAdded(ctx context.Context, reader source.Reader) error {
	p.mu.Lock()
	added := p.added
	p.added = nil
	p.mu.Unlock()
	if len(added) == 0 {
		return nil
	}
	adder, ok := reader.(source.SplitAdder)
	if !ok {
		// The next attempt is assigned them.
		return fmt.Errorf("%d splits were added, but this source cannot add splits while it reads; the attempt restarts with them", len(added))
	}
	if err := adder.AddSplits(ctx, added); err != nil {
		return err
	}
	p.gave(added)
	return nil
}

// gave notes splits that the reader has got.
func (p *poller) gave(splits []source.Split) {
	for _, s := range splits {
		p.topics = append(p.topics, s.Topic)
	}
	p.given.Add(int32(len(splits)))
}

func (p *poller) deliver(ctx context.Context, b *polled) bool {
	select {
	case p.full <- b:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *poller) giveBack(b *polled) {
	if b.err == nil {
		p.empty <- b
	}
}

// setCreatedTopics tells a reader that deletes records which topics the job created.
func (p *poller) setCreatedTopics(ids [][]byte) {
	if !p.usable {
		return
	}
	if keeper, ok := p.reader.(source.TopicKeeper); ok {
		keeper.SetCreatedTopics(ids)
	}
}

// commitForDisplay does nothing before the reader is open. Of splits that it was not given yet
// nothing is read, and a later checkpoint has them too.
func (p *poller) commitForDisplay(positions []source.Position) {
	if p.usable {
		p.reader.CommitForDisplay(slices.Clone(positions[:min(len(positions), int(p.given.Load()))]))
	}
}

// highWatermarks returns where the splits end, as far as the source knows.
func (p *poller) highWatermarks() []int64 {
	if p == nil || !p.usable {
		return nil
	}
	if r, ok := p.reader.(source.HighWatermarker); ok {
		return r.HighWatermarks(nil)
	}
	return nil
}

// recentEnds is highWatermarks without those that may be out of date. watched: they may change although nothing is read.
func (p *poller) recentEnds(since time.Time) (ends []int64, watched bool) {
	if p != nil && p.usable {
		if r, ok := p.reader.(source.EndWatcher); ok {
			return r.RecentEnds([]int64{}, since), true
		}
	}
	return p.highWatermarks(), false
}

// splitsAdded reports whether the reader has noticed new splits since the last call.
func (p *poller) splitsAdded() bool {
	if p == nil || !p.usable {
		return false
	}
	r, ok := p.reader.(source.GrowthWatcher)
	return ok && r.SplitsAdded()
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
