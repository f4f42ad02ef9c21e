package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// decodedBytes ends a batch early, because rows can be far larger than their messages.
const decodedBytes = 4 << 20

// registry returns the way to a format's registry, if the job may use it and the format's secrets.
func (b *planner) registry(format map[string]string, url string, registers bool) (registry.Env, error) {
	node := b.session.cfg.Node()
	err := node.MayUse(b.session.ctx, b.job, format, connector.RegistryPlaces(url, registers)...)
	if err == nil {
		_, err = node.Connectors().Env.Secrets.Resolve(format) // refuses a secret that the node lacks
	}
	return node.Connectors().Env.Registry(), err
}

// registryIsAway reports whether the error of a format may end by itself.
func registryIsAway(err error) bool {
	return err != nil && !errors.As(err, new(*rows.Rejection)) && !errors.As(err, new(*rows.Mismatch))
}

// awaitRegistry repeats a call of a format until the registry answers or ctx ends.
func awaitRegistry(ctx context.Context, log *slog.Logger, call func() error) error {
	pause := backoff.ExponentialBackOff{InitialInterval: 100 * time.Millisecond, RandomizationFactor: 0.2, Multiplier: 2, MaxInterval: 10 * time.Second}
	for logged := (time.Time{}); ctx.Err() == nil; {
		err := call()
		if !registryIsAway(err) {
			return err
		}
		if time.Since(logged) > time.Minute && ctx.Err() == nil {
			log.Warn("waiting for the Schema Registry", "error", err)
			logged = time.Now()
		}
		select {
		case <-time.After(pause.NextBackOff()):
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// decodingSource is a Kafka source whose records are rows (rule S23).
type decodingSource struct {
	*kafka.Source
	format *messageformat.Source
	env    registry.Env
}

func (b *planner) decodingSource(src *kafka.Source, properties map[string]string) (source.Source, error) {
	format, err := messageformat.ForSource(properties)
	if err != nil {
		return nil, err
	}
	env, err := b.registry(properties, format.Registry(), false)
	return decodingSource{src, format, env}, err
}

// AsTable returns the source for the table of a join. The method of the embedded source would drop the format.
func (s decodingSource) AsTable() source.Source {
	s.Source = s.Source.AsTable().(*kafka.Source)
	return s
}

// Open implements source.Source.
func (s decodingSource) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	r, err := s.Source.Open(ctx, options)
	if err != nil {
		return nil, err
	}
	return &decodingReader{kafkaReader: r.(kafkaReader), decoder: s.format.NewDecoder(s.env), splits: slices.Clone(options.Splits), log: options.Logger}, nil
}

type kafkaReader interface {
	source.Reader
	source.SplitAdder
	source.HighWatermarker
	source.EndWatcher
}

type decodingReader struct {
	kafkaReader
	decoder *messageformat.Decoder
	splits  []source.Split
	log     *slog.Logger

	// The last poll of Kafka, how many of its records are decoded, and the positions after those.
	polled    source.Batch
	polledErr error
	done      int
	positions []source.Position
}

// AddSplits implements source.SplitAdder.
func (r *decodingReader) AddSplits(ctx context.Context, splits []source.Split) error {
	r.splits = append(r.splits, splits...)
	return r.kafkaReader.AddSplits(ctx, splits)
}

// Positions implements source.Reader. They never pass a record that waits to be decoded.
func (r *decodingReader) Positions(dst []source.Position) []source.Position {
	all := r.kafkaReader.Positions(dst)
	if r.done < r.polled.Len() {
		copy(all[len(dst):], r.positions)
	}
	return all
}

// Poll implements source.Reader, but waits for as long as the registry is away. Checkpoints do not depend on its return.
func (r *decodingReader) Poll(ctx context.Context, b *source.Batch, most int) error {
	if r.done == r.polled.Len() {
		r.polled.Reset()
		r.positions, r.done = r.kafkaReader.Positions(r.positions[:0]), 0
		r.polledErr = r.kafkaReader.Poll(ctx, &r.polled, most)
	}
	for start := b.Len(); r.done < r.polled.Len(); {
		if b.Len()-start >= most || b.Len() > start && b.Bytes() >= decodedBytes {
			return nil
		}
		err := r.decodeNext(ctx, b)
		if err != nil && b.Len() > start {
			return nil // the next call meets the error again
		}
		if registryIsAway(err) {
			err = awaitRegistry(ctx, r.log, func() error { return r.decodeNext(ctx, b) })
		}
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return &source.UnreadableError{Reason: err.Error()}
		}
	}
	return r.polledErr
}

// decodeNext moves the next record to the batch, unless it returns an error.
func (r *decodingReader) decodeNext(ctx context.Context, b *source.Batch) error {
	split := r.polled.Split(r.done)
	record := r.polled.Record(r.done, &r.splits[split])
	e := source.Entry{
		Split: split, Offset: record.Offset, LeaderEpoch: r.polled.LeaderEpoch(r.done), TimestampMillis: record.TimestampMillis,
		Key: record.Key, Value: record.Value, Headers: record.Headers(),
	}
	m := messageformat.Message{Key: e.Key, Value: e.Value, TimestampMillis: e.TimestampMillis}
	if e.Headers != nil {
		m.KeySchema, m.ValueSchema = record.Header(messageformat.KeySchemaHeader), record.Header(messageformat.ValueSchemaHeader)
	}
	switch keep, err := r.decoder.Decode(ctx, &m); {
	case keep:
		// A sink that copies the headers must not name the schema of the message that was decoded.
		e.Headers = slices.DeleteFunc(e.Headers, func(h source.Header) bool { return r.decoder.Consumes(h.Key) })
		e.Key, e.Value, e.TimestampMillis = m.Key, m.Value, m.TimestampMillis
		b.Append(e)
	case errors.As(err, new(*rows.Rejection)):
		b.AppendUnreadable(e, err)
	case err != nil:
		return fmt.Errorf("offset %d of %s[%d]: %w", record.Offset, record.Topic, record.Partition, err)
	}
	r.positions[split].NextOffset, r.positions[split].LeaderEpoch = e.Offset+1, e.LeaderEpoch
	r.done++
	return nil
}
