package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// reasonHeader is the header that carries a dead letter's error. Other dead letters use the same header.
const reasonHeader = "__holdfast.errors.message"

// formatOf returns the format of a sink, or nil if the sink takes bytes.
func formatOf(spec connector.Spec) (*messageformat.Sink, error) {
	if properties, _ := messageformat.Split(spec.Properties); properties != nil {
		return messageformat.ForSink(properties, spec.Topics)
	}
	return nil, nil
}

// locationsOf returns the places that a sink's format uses. The format may be nil.
func placesOf(format *messageformat.Sink) []connector.Place {
	if format == nil {
		return nil
	}
	return connector.RegistryPlaces(format.Registry(), format.Register)
}

// rowEncoder encodes the output of a sink that has a format.
type rowEncoder struct {
	format *messageformat.Sink
	env    *connector.Env
	topics int // the number of regular topics, which is also the index of the dead-letter topic

	encoder *messageformat.Encoder // nil until the schemas are fetched
	ids     string
	stopped bool // set if the last commit stopped at a row that could not be encoded
}

func (p *target) useFormat(format *messageformat.Sink, env *connector.Env) {
	p.rows = (&rowEncoder{format: format, env: env, topics: len(p.topics)})
	if format.DeadLetters != "" {
		p.topics = append(slices.Clip(p.topics), format.DeadLetters)
	}
}

// `batches` calls f for each batch of the output, in the form that is sent to Kafka.
func (p *target) batches(ctx context.Context, out *publish.Output, f func(publish.Batch) error) error {
	if p.rows == nil {
		return out.Batches(ctx, len(p.topics), f)
	}
	return p.rows.batches(ctx, out, f)
}

// prepare fetches the schemas before a transaction begins. While a bad row blocks the sink, `prepare` also encodes the output
// without sending anything, so that the records before that row are not written and aborted again and again.
func (e *rowEncoder) prepare(ctx context.Context, out *publish.Output) error {
	if e.encoder == nil && out.Records() > 0 {
		schemas, err := e.format.Fetch(ctx, e.env.Registry())
		if err != nil {
			return &publish.Problem{Message: err.Error(), Transient: !errors.As(err, new(*rows.Mismatch)), Prompt: true, Err: err}
		}
		e.encoder, e.ids = schemas.NewEncoder(), schemas.IDs()
	}
	if !e.stopped {
		return nil
	}
	return e.batches(ctx, out, func(publish.Batch) error { return nil })
}

func (e *rowEncoder) batches(ctx context.Context, out *publish.Output, f func(publish.Batch) error) error {
	before := e.encoder.Dropped()
	return out.Batches(ctx, e.topics, func(b publish.Batch) error {
		encoded, err := e.encode(out, b)
		e.stopped = err != nil
		if e.stopped {
			return err
		}
		out.DroppedFields = uint64(e.encoder.Dropped() - before)
		return f(encoded)
	})
}

// encode returns b with its rows encoded. The records keep their numbers. Skipped rows count as discarded.
func (e *rowEncoder) encode(out *publish.Output, b publish.Batch) (publish.Batch, error) {
	n, to := len(b.KeyLengths), b
	to.Discarded = slices.Clip(b.Discarded)
	to.OutputBatch = &holdfastv1.OutputBatch{
		Values: make([]byte, 0, len(b.Values)), KeyLengths: make([]uint32, n), ValueLengths: make([]uint32, n),
		Topics: make([]uint32, n), Partitions: b.Partitions, TimestampsMs: b.TimestampsMs, Headers: b.Headers,
	}
	copy(to.Topics, b.Topics)
	for r := range b.Rows {
		i := uint32(r.Record - b.First)
		key, value, err := e.encoder.Encode(int(to.Topics[i]), r.Key, r.Value)
		if err != nil {
			if err := e.setAside(out, &to, r, err); err != nil {
				return to, err
			}
			key, value = r.Key, r.Value
		}
		to.Keys, to.KeyLengths[i] = appendCell(to.Keys, key)
		to.Values, to.ValueLengths[i] = appendCell(to.Values, value)
	}
	return to, nil
}

// appendCell is the inverse of `cut`.
func appendCell(column, cell []byte) ([]byte, uint32) {
	if cell == nil {
		return column, 0
	}
	return append(column, cell...), uint32(len(cell)) + 1
}

// setAside handles a row that cannot be encoded. It discards the row or turns it into a dead letter, unless the error stops the
// sink (rules K8 and K9).
func (e *rowEncoder) setAside(out *publish.Output, b *publish.Batch, r publish.Row, cause error) error {
	if errors.As(cause, new(*rows.Mismatch)) {
		return publish.Rejected(r, fmt.Sprintf("%v; the sink writes with schema %s, and `holdfast sink redirect JOB SINK --property %s=ID` chooses another",
			cause, e.ids, messageformat.IDsProperty))
	}
	switch keep, err := out.Reject(r, cause.Error()); {
	case err != nil:
		return err
	case !keep:
		b.Discarded = append(b.Discarded, r.Record)
		return nil
	case e.format.DeadLetters == "":
		return publish.Rejected(r, cause.Error()+"; `holdfast sink redirect JOB SINK --property dead-letter.topic=TOPIC` keeps such rows")
	}
	i := uint32(r.Record - b.First)
	b.Topics[i] = uint32(e.topics)
	if len(b.Partitions) > 0 {
		b.Partitions[i] = -1
	}
	at, found := slices.BinarySearchFunc(b.Headers, i, func(h *holdfastv1.OutputHeaders, i uint32) int { return cmp.Compare(h.Record, i) })
	if !found {
		b.Headers = slices.Insert(b.Headers, at, &holdfastv1.OutputHeaders{Record: i})
	}
	b.Headers[at].Headers = append(b.Headers[at].Headers, &holdfastv1.OutputHeader{Key: reasonHeader, Value: []byte(cause.Error())})
	return nil
}
