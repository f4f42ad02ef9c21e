package kafkaread

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Engine reads splits.
type Engine interface {
	// Poll appends some records, or returns without any after a while.
	Poll(ctx context.Context, b *source.Batch) error
	Positions(dst []source.Position) []source.Position
	Close()
}

// Open begins reading splits, of one topic, with limits at random.
type Open func(ctx context.Context, rng *rand.Rand, servers []string, committed bool, splits []source.Split) (Engine, error)

// Source returns an engine of package kafka, as programs use it.
func Source(name kafka.Engine) Open {
	return func(ctx context.Context, rng *rand.Rand, servers []string, committed bool, splits []source.Split) (Engine, error) {
		p := kafka.Properties{
			"engine": string(name), "bootstrap.servers": strings.Join(servers, ","), "fetch.wait.max.ms": "20",
			"max.partition.fetch.bytes": strconv.Itoa(1 << (6 + rng.IntN(12))), "isolation.level": "read_committed",
		}
		if !committed {
			p["isolation.level"] = "read_uncommitted"
		}
		r, err := kafka.NewSource(splits[0].Topic, p).Open(ctx, source.OpenOptions{Splits: splits, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			return nil, err
		}
		return opened{r, 1 << rng.IntN(12)}, nil
	}
}

type opened struct {
	source.Reader
	most int
}

// Poll implements Engine.
func (e opened) Poll(ctx context.Context, b *source.Batch) error {
	return e.Reader.Poll(ctx, b, e.most)
}

// Close implements Engine.
func (e opened) Close() { _ = e.Reader.Close() } // it has nothing to lose
