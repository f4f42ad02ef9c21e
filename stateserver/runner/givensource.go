package runner

import (
	"context"
	"errors"
	"io"

	"github.com/holdfast-io/holdfast/clients/go/source"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// `given` is a source whose records are part of the plan. It has one split, whose offsets are the indexes of the records.
type given []source.Entry

const givenTopic = "given"

func newGiven(records *simplev1.Records) (given, error) {
	var check checker
	n := int(records.GetCount())
	values, keys := check.column("values", records.GetValues(), n), check.column("keys", records.GetKeys(), n)
	check.numbers("timestamps", len(records.GetTimestamps()), n)
	switch {
	case check.err != nil:
		return nil, check.err
	case values.absent() && n > 0:
		return nil, errors.New("the records that the program sent for a source have no values")
	}
	g := make(given, n)
	for i := range g {
		g[i] = source.Entry{Offset: int64(i), LeaderEpoch: -1, Key: keys.next(), Value: values.next()}
		if times := records.GetTimestamps(); len(times) > 0 {
			g[i].TimestampMillis = times[i]
		}
	}
	return g, nil
}

// Spec implements source.Source.
func (g given) Spec() (source.Spec, error) {
	return source.Spec{Connector: givenTopic, Topics: []string{givenTopic}}, nil
}

// DiscoverSplits implements source.Source.
func (g given) DiscoverSplits(_ context.Context, options source.DiscoverOptions) ([]source.Split, error) {
	return []source.Split{{Topic: givenTopic, Resolved: options.ResolveOffsets, Bounded: true, StopOffset: int64(len(g))}}, nil
}

// Open implements source.Source.
func (g given) Open(_ context.Context, options source.OpenOptions) (source.Reader, error) {
	r := &givenReader{all: g, splits: len(options.Splits)}
	if r.splits > 0 {
		r.next, r.end = max(options.Splits[0].StartOffset, 0), int64(len(g))
	}
	return r, nil
}

// givenReader reads the single split of a `given` source. In a subtask without that split, it reads nothing.
type givenReader struct {
	all       given
	splits    int
	next, end int64
}

// Poll implements source.Reader.
func (r *givenReader) Poll(_ context.Context, b *source.Batch, most int) error {
	for ; r.next < r.end && most > 0; r.next, most = r.next+1, most-1 {
		b.Append(r.all[r.next])
	}
	if r.next >= r.end {
		return io.EOF
	}
	return nil
}

// Positions implements source.Reader.
func (r *givenReader) Positions(dst []source.Position) []source.Position {
	for range r.splits {
		dst = append(dst, source.Position{NextOffset: r.next, LeaderEpoch: -1})
	}
	return dst
}

// HighWatermarks implements source.HighWatermarker.
func (r *givenReader) HighWatermarks(dst []int64) []int64 {
	for range r.splits {
		dst = append(dst, r.end)
	}
	return dst
}

// CommitForDisplay implements source.Reader.
func (r *givenReader) CommitForDisplay([]source.Position) {}

// Close implements source.Reader.
func (r *givenReader) Close() error { return nil }
