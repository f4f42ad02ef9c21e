package deadletters

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// keptFetches is the maximum number of partitions whose most recently fetched batch is cached.
const keptFetches = 64

var errGone = errors.New("the topic no longer has the record")

// originals reads failed records from the topics of a job's sources (D5).
type originals struct {
	properties map[string]string
	// `fetched` caches the most recently fetched batch of each partition, because failed records tend to be adjacent. The key is a
	// Place without an offset.
	fetched map[Place][]*kgo.Record
}

func newOriginals(properties map[string]string) *originals {
	return &originals{properties, map[Place][]*kgo.Record{}}
}

// `read` returns the record at p, or errGone if the record no longer exists.
func (o *originals) read(ctx context.Context, p Place) (*kgo.Record, error) {
	partition := Place{Topic: p.Topic, Partition: p.Partition}
	if r, err := recordAt(o.fetched[partition], p.Offset); err == nil {
		return r, nil
	}
	records, err := o.fetch(ctx, p)
	if err != nil {
		return nil, err
	}
	if o.fetched[partition] == nil && len(o.fetched) == keptFetches {
		clear(o.fetched)
	}
	o.fetched[partition] = records
	return recordAt(records, p.Offset)
}

func recordAt(records []*kgo.Record, offset int64) (*kgo.Record, error) {
	i, found := slices.BinarySearchFunc(records, offset, func(r *kgo.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	if !found || records[i].Attrs.IsControl() {
		return nil, errGone
	}
	return records[i], nil
}

// `fetch` returns a batch of records starting at p.
func (o *originals) fetch(ctx context.Context, p Place) ([]*kgo.Record, error) {
	opts, _, err := kafkaconf.Consumer(o.properties)
	if err != nil {
		return nil, err
	}
	from := map[string]map[int32]kgo.Offset{p.Topic: {p.Partition: kgo.NoResetOffset().At(p.Offset)}}
	client, err := kgo.NewClient(append(opts, kgo.ConsumePartitions(from), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.KeepControlRecords(), kgo.DisableFetchSessions())...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, kafkaWait)
	defer cancel()
	fetches := client.PollFetches(ctx)
	if errors.Is(fetches.Err(), kerr.OffsetOutOfRange) {
		return nil, errGone
	}
	return fetches.Records(), fetches.Err()
}
