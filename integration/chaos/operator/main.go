// Command operator is the job of the chaos: it counts the records of a topic by key, in
// keyed state, and emits each record with its number, so that anybody can tell from
// the output alone what was lost, came twice or came out of order.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/integration/chaos/job"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		slog.Error("operator ended", "error", err)
		os.Exit(holdfast.ExitCode(err))
	}
}

func run(ctx context.Context, args []string) error {
	var j job.Job
	set := flag.NewFlagSet("operator", flag.ContinueOnError)
	j.Flags(set)
	if err := set.Parse(args); err != nil {
		return err
	}
	env := j.Environment()
	records := holdfast.FromSource(env, "input", j.Source(j.Input), func(r holdfast.Record) (record, error) {
		return record{string(r.Key), r.Partition, r.Offset}, nil
	})
	for n := range j.Maps {
		records = holdfast.Map(records, "map-"+strconv.Itoa(n+1), holdfast.MapFunc[record, record](func(r record) (record, error) { return r, nil }))
	}
	keyBy := holdfast.KeyByCoPartitioned[string, record]
	if j.KeyBy {
		keyBy = holdfast.KeyBy[string, record]
	}
	keyed := keyBy(records, func(r record) string { return r.Key })
	counted := holdfast.FlatMap(keyed, job.OperatorUID, &counter{job: j})
	if j.Output != "" {
		output, err := j.Sink()
		if err != nil {
			return err
		}
		holdfast.SinkTo(counted, "output", output, func(r job.Result, to *sink.Record) error {
			to.Key, to.Value = append(to.Key, r.Key...), r.Append(to.Value)
			return nil
		})
	}
	return env.Execute(ctx, j.Name)
}

// record is one record of the input.
type record struct {
	Key       string
	Partition uint32
	Offset    int64
}

// counter counts the records of its key.
type counter struct {
	job   job.Job
	count *holdfast.ValueState[int64]
	last  *holdfast.ValueState[int64] // the offset of the newest record; nil unless the job has more

	ballast *holdfast.ValueState[[]byte]
}

// Open declares the states.
func (c *counter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: job.State})
	if err == nil && c.job.More {
		c.last, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "last"})
	}
	if err == nil && c.job.Ballast > 0 {
		c.ballast, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[[]byte]{Name: "ballast"})
	}
	return err
}

// FlatMap counts one record.
func (c *counter) FlatMap(r record, out holdfast.Collector[job.Result]) error {
	if err := c.misbehave(); err != nil {
		return err
	}
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	if c.last != nil {
		if err := c.last.Update(r.Offset); err != nil {
			return err
		}
	}
	if c.ballast != nil {
		if n, err = c.renewBallast(r.Key, n); err != nil {
			return err
		}
	}
	out.Collect(job.Result{Key: r.Key, Count: n + 1, Partition: int32(r.Partition), Offset: r.Offset})
	return c.count.Update(n + 1)
}

// renewBallast replaces the ballast of a key, and returns its count. If the old ballast is wrong it returns a negative count, which the
// oracle notices; an error could vanish with the restart that it causes.
func (c *counter) renewBallast(key string, count int64) (int64, error) {
	got, err := c.ballast.Value()
	if err != nil {
		return 0, err
	}
	if !bytes.Equal(got, c.ballastOf(key, count)) {
		slog.Error("the ballast does not match the count", "key", key, "count", count, "bytes", len(got))
		count = math.MinInt32
	}
	return count, c.ballast.Update(c.ballastOf(key, count+1))
}

// ballastOf returns incompressible bytes that follow from a key and its count.
func (c *counter) ballastOf(key string, count int64) []byte {
	if count == 0 {
		return nil
	}
	b := make([]byte, c.job.Ballast)
	_, _ = rand.NewChaCha8(sha256.Sum256(strconv.AppendInt([]byte(key+"="), count, 10))).Read(b) // never fails
	return b
}

// misbehave hangs or fails, if the job is told to.
func (c *counter) misbehave() error {
	if c.job.Broken {
		return errors.New("this version fails at each record")
	}
	for c.job.StallFile != "" {
		if _, err := os.Stat(c.job.StallFile); err != nil {
			return nil // it is gone
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}
