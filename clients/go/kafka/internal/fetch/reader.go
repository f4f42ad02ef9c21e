package fetch

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/budget"
)

// Options configure a [Reader]. A zero field means Kafka's default.
type Options struct {
	ReadCommitted bool
	// MaxBytes of one answer (fetch.max.bytes), and of one partition in it
	// (max.partition.fetch.bytes); a larger batch comes all the same, alone.
	MaxBytes, PartitionBytes int32
	// MaxWait is how long a broker waits for MinBytes (fetch.wait.max.ms, fetch.min.bytes).
	MaxWait  time.Duration
	MinBytes int32
	// HeldBytes is how much may wait for Poll before no more is asked for
	// (queued.max.messages.kbytes); what is under way then comes on top.
	HeldBytes int
	// Rack is where this process is (client.rack): a replica there may be read.
	Rack string
}

const (
	defaultMaxBytes       = 16 << 20
	defaultPartitionBytes = 1 << 20
	defaultMaxWait        = 500 * time.Millisecond
	defaultHeldBytes      = 64 << 20
	// firstPoll is how long a poll waits for a first record.
	firstPoll = 50 * time.Millisecond
	// rowsAtOnce is how many records are decoded at a time.
	rowsAtOnce = 1024
	// turnRecords is how many records an answer gives before another may have its turn, at the end of a batch.
	turnRecords = 256
)

// Reader reads partitions, each from an offset on. Poll, Add and Positions are for one
// goroutine.
type Reader struct {
	kafka   *kgo.Client
	options Options
	log     *slog.Logger
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup
	unpack  *unpacker
	memory  *budget.Buffer // nil outside a node

	current *answer // what Poll takes records from; nil: the next one
	given   int     // records of current in this turn
	rows    []source.Row
	ready   chan struct{} // has one when something has arrived

	mu         sync.Mutex
	byName     *kgo.Client // nil until a topic has no id
	partitions []*partition
	arrived    []*answer
	heldBytes  int     // of those that arrived and are not released
	released   int     // bytes of all answers so far
	feeds      int     // how often a partition got records
	shrunk     float64 // the share of the configured sizes for which the node has no room

	wake chan struct{} // has one when something may be fetched
}

// NewReader creates a reader on the connections of a client, which the caller still owns. On a node, ctx has the memory budget.
func NewReader(ctx context.Context, client *kgo.Client, o Options, log *slog.Logger) *Reader {
	if o.MaxBytes == 0 {
		o.MaxBytes = defaultMaxBytes
	}
	if o.PartitionBytes == 0 {
		o.PartitionBytes = defaultPartitionBytes
	}
	if o.MaxWait == 0 {
		o.MaxWait = defaultMaxWait
	}
	if o.HeldBytes == 0 {
		o.HeldBytes = defaultHeldBytes
	}
	o.MinBytes = max(o.MinBytes, 1)
	r := &Reader{
		kafka: client, options: o, log: log, unpack: newUnpacker(int(client.OptValue(kgo.BrokerMaxReadBytes).(int32))), rows: make([]source.Row, rowsAtOnce),
		ready: make(chan struct{}, 1), wake: make(chan struct{}, 1),
	}
	r.memory, r.unpack.budget = budget.NewBuffer(ctx), budget.NewBuffer(ctx)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.running.Go(r.run)
	return r
}

// Close ends all reading, and waits for it.
func (r *Reader) Close() {
	r.cancel()
	r.running.Wait()
	if r.byName != nil {
		r.byName.Close()
	}
}

// Add reads more splits, from StartOffset on and up to StopOffset where they are bounded.
// Their indexes in batches and positions go on from those that are there.
func (r *Reader) Add(splits []source.Split) {
	r.mu.Lock()
	for _, sp := range splits {
		r.partitions = append(r.partitions, newPartition(sp, len(r.partitions)))
	}
	r.mu.Unlock()
	r.notify()
}

func (r *Reader) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// all returns the partitions; the slice is only appended to.
func (r *Reader) all() []*partition {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.partitions
}

// Positions appends the next read position of each split.
func (r *Reader) Positions(dst []source.Position) []source.Position {
	for _, p := range r.all() {
		dst = append(dst, p.position)
	}
	return dst
}

// HighWatermarks appends the offset behind the last record of each split, -1 where it is not
// known yet. It may be called by any goroutine.
func (r *Reader) HighWatermarks(dst []int64) []int64 {
	for _, p := range r.all() {
		dst = append(dst, p.high.Load())
	}
	return dst
}

// Done reports whether every split is at its stop.
func (r *Reader) Done() bool {
	for _, p := range r.all() {
		if !p.atStop() {
			return false
		}
	}
	return true
}

// Poll appends up to most records to b. It stops after the record that exceeds maxBytes, which may be at most 1 GiB. It returns as soon as it
// has records, and returns without any after a short while or when ctx ends.
//
// # Errors
//
// [PartitionError]: the partition is tried again after a while, if Poll is called again. Records
// that are in b then are good.
func (r *Reader) Poll(ctx context.Context, b *source.Batch, most, maxBytes int) error {
	maxBytes = r.pollBytes(maxBytes)
	for b.Len() < most && b.Bytes() < maxBytes && ctx.Err() == nil {
		if r.current == nil {
			r.current = r.next(ctx, b.Len() == 0)
			if r.current == nil {
				return nil
			}
		}
		a := r.current
		if a.err != nil {
			r.release(a)
			return a.p.failed(a.err)
		}
		more, err := r.take(a, b, most-b.Len(), maxBytes-b.Bytes())
		if !more || err != nil {
			r.release(a)
		}
		if err != nil {
			r.putBack(a.p)
			return a.p.failed(err)
		}
		if more && a.records.left == 0 && len(a.raw) > 0 && r.given >= turnRecords {
			a.records.data = nil
			r.mu.Lock()
			r.current, r.arrived = nil, slices.Insert(r.arrived, 0, a) // before later answers of its partition
			r.mu.Unlock()
		}
	}
	return nil
}

// next returns the next answer, nil if none comes soon.
func (r *Reader) next(ctx context.Context, wait bool) *answer {
	var over <-chan time.Time
	for {
		r.mu.Lock()
		if len(r.arrived) > 0 {
			i := r.choose()
			a := r.arrived[i]
			r.arrived, r.given = slices.Delete(r.arrived, i, i+1), 0
			r.mu.Unlock()
			return a
		}
		r.mu.Unlock()
		if !wait {
			return nil
		}
		if over == nil {
			over = time.After(firstPoll)
		}
		select {
		case <-r.ready:
		case <-over:
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// choose returns the index of the answer whose partition is furthest back in time, unless another one has waited too long. Partitions then
// advance together, so windows and joins hold less while a backlog is read. The caller holds mu.
func (r *Reader) choose() int {
	earliest, oldest := 0, 0
	for i, a := range r.arrived {
		if a.p.timestamp < r.arrived[earliest].p.timestamp {
			earliest = i
		}
		if a.since < r.arrived[oldest].since {
			oldest = i
		}
	}
	if r.released-r.arrived[oldest].since > r.scaled(r.options.HeldBytes)/4 {
		return oldest
	}
	return earliest
}

// release is done with an answer, which makes room for another.
func (r *Reader) release(a *answer) {
	r.current = nil
	r.mu.Lock()
	a.p.held--
	r.heldBytes -= a.bytes
	r.released += a.bytes
	r.mu.Unlock()
	r.notify()
}

// putBack reads a partition from its position again, behind which something is damaged. What
// came of it meanwhile goes: records must not be left out.
func (r *Reader) putBack(p *partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.arrived = slices.DeleteFunc(r.arrived, func(a *answer) bool {
		if a.p != p {
			return false
		}
		p.held--
		r.heldBytes -= a.bytes
		return true
	})
	p.fetchFrom, p.epoch = p.position.NextOffset, p.position.LeaderEpoch
	p.shunReplicas() // another replica may have it whole
	p.pause()
}

// take moves records of an answer into b; false: there are no more of it.
func (r *Reader) take(a *answer, b *source.Batch, most, room int) (more bool, err error) {
	p := a.p
	if p.atStop() {
		return false, nil
	}
	for a.records.left == 0 {
		if more, err := a.nextBatch(r.unpack, r.options.ReadCommitted); !more || err != nil {
			return false, err
		}
		if a.records.left == 0 { // it has none, or none that may be read
			p.advance(a.records.lastOffset+1, a.records.leaderEpoch)
			if p.atStop() {
				return false, nil
			}
		}
	}
	rows := r.rows
	rows = rows[:min(most, len(rows))]
	n, begin, err := a.records.take(rows, room, p.position.NextOffset, p.stop)
	if err != nil {
		return false, err
	}
	for i := range rows[:n] {
		rows[i].Split = p.index
	}
	r.given += n
	if n > 0 {
		b.AppendRecords(a.records.data[begin:a.records.at], rows[:n])
		p.advance(rows[n-1].Offset+1, a.records.leaderEpoch)
	}
	if a.records.left == 0 {
		p.advance(a.records.lastOffset+1, a.records.leaderEpoch)
	}
	return true, nil
}
