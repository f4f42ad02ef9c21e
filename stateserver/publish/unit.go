package publish

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// errSmaller: a batch was too large, and the next ones are smaller.
var errSmaller = errors.New("a batch was larger than its topic accepts")

// publish puts units and the marker of the last one into the topics, and records it (E7, E12).
func (p *publisher) publish(ctx context.Context, producer *producer, units []Unit) error {
	units = units[:min(len(units), p.together)]
	if p.refused != nil {
		switch i := slices.IndexFunc(units, func(u Unit) bool { return u.ID == p.refused.records[0].unit }); {
		case i > 0:
			units = units[:i] // they wait for nothing
		case i == 0:
			err := p.tryRefused(ctx, producer)
			if errors.Is(err, errTaken) {
				p.refused = nil
			}
			return p.judge(ctx, producer, units[0], err)
		}
	}
	err := p.publishAll(ctx, producer, units)
	if err != nil {
		p.together = max(len(units)/2, 1) // what cannot be published holds up nothing before it
	} else {
		p.together = min(2*p.together, mostTogether)
	}
	return err
}

// mostTogether is how many units are in one transaction.
const mostTogether = 1024

func (p *publisher) publishAll(ctx context.Context, producer *producer, units []Unit) error {
	s, _ := p.sequence()
	var all []*contents
	for _, u := range units {
		c, err := openContents(ctx, p.sink, u)
		if err != nil {
			return err
		}
		c.without = s.Discarded[u.ID]
		all = append(all, c)
	}
	last := units[len(units)-1]
	if err := p.transact(ctx, producer, all, last); err != nil {
		return p.judge(ctx, producer, last, err)
	}
	if err := p.recordPublished(ctx, last.ID); err != nil {
		return err
	}
	p.tell(ctx, nil)
	return nil
}

// judge learns from a transaction that failed, and ends it.
func (p *publisher) judge(ctx context.Context, producer *producer, u Unit, err error) error {
	var killed *killedError
	if errors.As(err, &killed) {
		return err
	}
	producer.abort(ctx)
	var refused *refusedError
	if errors.As(err, &refused) {
		if len(refused.records) == 0 {
			p.divide(ctx, refused)
			return errSmaller
		}
		p.complete(ctx, refused)
		p.refused = refused
		return err
	}
	if !p.timeout.failed(producer.began, err) {
		return &tooSlowError{u, p.timeout.now, err}
	}
	return err
}

// divide makes batches smaller: as small as the topic takes them, where it says, else half of what they were. Those of one
// record name the one that is refused.
func (p *publisher) divide(ctx context.Context, refused *refusedError) {
	were := min(p.limit, p.c.settings.maxRequest, refused.size)
	p.limit = max(were/2, 1)
	// Batches that were no larger than the topic's bound are halved all the same: compression has added to them.
	if most, err := strconv.Atoi(p.c.settingOf(ctx, refused.topic, "max.message.bytes")); err == nil && tooLarge(refused) && most < were {
		p.limit = max(most, 1)
	}
}

// mark writes a marker alone.
func (p *publisher) mark(ctx context.Context, producer *producer, m marker) error {
	if err := producer.writeMarker(ctx, p.topics[0], m); err != nil {
		producer.abort(ctx)
		return err
	}
	if err := producer.commit(ctx); err != nil {
		return err
	}
	switch {
	case m.closed:
		return p.c.at(ctx, crashpoint.ClosedWritten)
	case m.n == 0:
		return p.c.at(ctx, crashpoint.BeginningWritten)
	}
	return nil
}

// produce sends the records of units, in the transaction of the producer. marker is called
// once all of them are on their way, whose answers are awaited behind it.
func (p *publisher) produce(ctx context.Context, producer *producer, units []*contents, marker func() error) error {
	read := func(begin func(*contents), f func(*holdfastv1.OutputBatch) error) error {
		for _, c := range units {
			begin(c)
			if err := c.batches(ctx, len(p.topics), f); err != nil {
				return err
			}
		}
		return nil
	}
	if !slices.ContainsFunc(units, func(c *contents) bool { return c.unit.Records > 0 }) {
		if err := read(func(*contents) {}, func(*holdfastv1.OutputBatch) error { return nil }); err != nil {
			return err
		}
		return marker()
	}
	all, err := p.c.leadersOf(ctx, p.topics)
	if err != nil {
		return err
	}
	compressor, err := kgo.DefaultCompressor(p.c.settings.codec)
	if err != nil {
		return err
	}
	out := newOutlet(ctx, producer, p.topics)
	w := &window{
		p: producer, out: out, topics: p.topics, encoder: &encoder{compressor: compressor},
		limit: p.limit, most: p.c.settings.window,
	}
	defer w.release()
	placing := kafkaconf.PlacingOf(p.c.settings.partitioner)
	for i, l := range all {
		w.by = append(w.by, partitioner{topic: p.topics[i], placing: placing, nodes: l.nodes, sticky: -1})
		w.builders = append(w.builders, make([]builder, len(l.nodes)))
	}
	err = read(w.begin, func(b *holdfastv1.OutputBatch) error { return w.add(out.ctx, b) })
	if err == nil {
		err = w.flush(out.ctx)
	}
	if err == nil && out.ctx.Err() == nil {
		err = marker() // not under out.ctx: what was sent is answered before the transaction is aborted
	}
	if sent := out.wait(); sent != nil {
		return sent // it is why the rest could not be sent
	}
	return err
}

// transact returns the one transaction of units: their records, and the marker of the last one
// (E7), which is sent while the last records are on their way. It returns nil when the commit is answered.
func (p *publisher) transact(ctx context.Context, producer *producer, units []*contents, last Unit) error {
	write := func() error { return producer.writeMarker(ctx, p.topics[0], markerOf(last)) }
	if err := p.produce(ctx, producer, units, write); err != nil {
		return err
	}
	if err := p.c.at(ctx, crashpoint.OffsetsSent); err != nil {
		return err
	}
	if err := producer.commit(ctx); err != nil {
		return err
	}
	return p.c.at(ctx, crashpoint.CommitAnswered)
}
