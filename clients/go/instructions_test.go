package holdfast_test

import (
	"context"
	"encoding/json"
	"log/slog"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// fewRecords is how many this test has in a poll, and so in a run of the engine.
const fewRecords = 32

// What a counter by key does with a record whose key the working copy has: from the source's
// columns through KeyBy, Value and Update, with the engine's loops around them. The window
// begins with the first record of a run and ends with its last update.
func TestInstructions_Counter(t *testing.T) {
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		c := faketest.NewCluster(t, 1, 1)
		c.Checkpoints, c.Forgetful = false, true // then nothing comes in the middle of a run
		c.Splits = []*holdfastv1.Split{{Topic: "ready", StartOffset: new(int64(0))}}
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
		records := 0
		values := holdfast.FromSource(env, "source", &few{newReady(1<<16, 8*fewRecords), fewRecords}, func(r holdfast.Record) ([]byte, error) {
			records++
			if records%fewRecords == 1 {
				m.Begin()
			}
			return r.Value, nil
		})
		keyed := holdfast.KeyBy(values, func(v []byte) []byte { return v[:12] })
		holdfast.FlatMap(keyed, "count", &metered{meter: m})
		if err := env.Execute(t.Context(), "instructions"); err != nil {
			t.Fatal(err)
		}
		if m.More() {
			t.Fatalf("the job ended after %d records", records)
		}
	})
}

// What it costs to decode a record from JSON, and to read a struct in state that is in frequent use. The record's text is skipped, because
// allocations would make the count vary.
func TestInstructions_JSON(t *testing.T) {
	type bid struct{ Auction, Price int64 }
	type auction struct{ Seller, Title string }
	record := holdfast.Record{Value: []byte(`{"Auction":1000,"Price":123456,"URL":"https://shop.example/abcdefghijklmno"}`)}
	plain, err := statecodec.New[auction]()
	require.NoError(t, err)
	codec := statecodec.Cached(plain, true)
	stored, err := codec.Encode(nil, auction{"someone", "something"})
	require.NoError(t, err)
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			for range fewRecords {
				_, decodeErr := holdfast.JSON[bid](record)
				if _, err := codec.Decode(stored); err != nil || decodeErr != nil {
					t.Fatal(err, decodeErr)
				}
			}
			m.End()
		}
	})
}

// What it costs to decode a row of ten columns, as the nodes write it.
func TestInstructions_FromRow(t *testing.T) {
	type order struct {
		ID, Customer  int64
		Product, Note string
		Quantity      int32
		Amount        json.Number
		Discount      float64
		Paid          bool
		Placed        time.Time
		Country       string
	}
	record := holdfast.Record{Value: []byte(`{"ID":123456,"Customer":4711,"Product":"lantern","Note":"leave at the door","Quantity":3,"Amount":"234.50",` +
		`"Discount":0.25,"Paid":true,"Placed":"2026-03-29T01:30:00.123Z","Country":"DE"}`)}
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			for range fewRecords {
				if _, err := holdfast.FromRow[order](record); err != nil {
					t.Fatal(err)
				}
			}
			m.End()
		}
	})
}

// What it costs to write a struct into state, and to send it to another subtask. Neither allocates.
func TestInstructions_EncodeStruct(t *testing.T) {
	type bid struct {
		Auction, Price int64
		URL            string
		Tags           []string
	}
	plain, err := statecodec.Versioned[bid](0, nil)
	require.NoError(t, err)
	state := statecodec.Cached(plain, true)
	edge, err := edgecodec.New[bid]()
	require.NoError(t, err)
	value, room := bid{Auction: 1000, Price: 123456, URL: "https://shop.example/abcdefghijklmno"}, make([]byte, 0, 256)
	encode := func(times int) {
		for range times {
			_, stateErr := state.Encode(room, value)
			if _, err := edge.Encode(room, value); err != nil || stateErr != nil {
				t.Fatal(err, stateErr)
			}
		}
	}
	encode(1) // it fills the cache
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			encode(fewRecords)
			m.End()
		}
	})
}

// What a record costs on its way from the source's columns into the batch of an exactly-once sink.
//
// The batch is sent whenever the source has nothing ready, so one batch may collect all measured runs. A first, longer run gives it room
// for them: otherwise it could grow in each.
func TestInstructions_ExactlyOnceSink(t *testing.T) {
	instructions.Check(t, fewRecords, func(m *instructions.Meter) {
		c := faketest.NewCluster(t, 1, 1)
		c.Interval, c.Sinks = time.Hour, faketest.Sinks{MessageBytes: 1 << 20, InFlight: 32}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		c.Splits = []*holdfastv1.Split{{Topic: "ready", StartOffset: new(int64(0))}}
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses...), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
		env.EnableCheckpointing(c.Interval)
		const first = 8 * fewRecords
		read, written := 0, 0
		values := holdfast.FromSource(env, "source", &few{newReady(1<<16, 2*first), first}, func(r holdfast.Record) ([]byte, error) {
			read++
			if read > first && read%fewRecords == 1 {
				m.Begin()
			}
			return r.Value, nil
		})
		holdfast.SinkTo(values, "sink", publishedSink{[]string{"out"}}, func(v []byte, r *sink.Record) error {
			r.Value = v
			written++
			if written%fewRecords == 0 {
				m.End()
				if !m.More() {
					stop() // the job would wait an hour for its last checkpoint
				}
			}
			return nil
		})
		if err := env.Execute(ctx, "instructions"); m.More() {
			t.Fatalf("the job ended after %d records: %v", written, err)
		}
	})
}

// metered counts as silent does.
type metered struct {
	silent[[]byte]
	meter   *instructions.Meter
	records int
}

func (c *metered) FlatMap(v []byte, out holdfast.Collector[string]) error {
	err := c.silent.FlatMap(v, out)
	c.records++
	if c.records%fewRecords == 0 {
		c.meter.End()
	}
	return err
}

// few is ready with fewRecords a poll, after a first poll of its own length.
type few struct {
	*ready
	first int
}

func (s *few) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	r, err := s.ready.Open(ctx, options)
	return &fewReader{r, s.first}, err
}

type fewReader struct {
	source.Reader
	next int
}

func (r *fewReader) Poll(ctx context.Context, b *source.Batch, _ int) error {
	records := r.next
	r.next = fewRecords
	return r.Reader.Poll(ctx, b, records)
}
