// Package sourcetest checks that a source continues correctly from checkpoints. Every Holdfast source passes these checks.
package sourcetest

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Run checks that a bounded source produces the values in `want`, in any order. A few dozen records are enough.
//
// Run reads the source with 1, 2 and 3 subtasks. After each poll it takes a checkpoint, and reads the rest from there with another
// number of subtasks. Then it reads the source once more, with a restart after each record.
func Run(t *testing.T, src source.Source, want []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	s := suite{t, ctx, src, slices.Sorted(slices.Values(want))}
	splits, err := src.DiscoverSplits(ctx, source.DiscoverOptions{ResolveOffsets: true, Logger: quiet})
	if err != nil {
		t.Fatalf("DiscoverSplits: %v", err)
	}
	for subtasks := 1; subtasks <= 3; subtasks++ {
		j := s.start(checkpoint{splits: splits}, subtasks)
		taken := []checkpoint{j.checkpoint()}
		for j.poll(subtasks) {
			taken = append(taken, j.checkpoint())
		}
		j.finish()
		for i, c := range taken { // checked last, to detect a state that was modified after it was returned
			s.start(c, 1+i%4).finish()
		}
	}
	j := s.start(checkpoint{splits: splits}, 1)
	for read := 0; j.poll(1); {
		if len(j.values) > read {
			c := j.checkpoint()
			j.close()
			j, read = s.start(c, 1+read%3), len(c.values)
		}
	}
	j.finish()
}

var quiet = slog.New(slog.DiscardHandler)

type suite struct {
	t    *testing.T
	ctx  context.Context
	src  source.Source
	want []string
}

// checkpoint holds the data that a job stores for a source, and the values that were read before the checkpoint.
type checkpoint struct {
	splits []source.Split
	state  [][]byte
	values []string
}

// `job` holds one reader for each subtask. Split i belongs to reader i modulo the number of readers.
type job struct {
	suite
	from            checkpoint
	readers, active []source.Reader
	values          []string
}

func (s suite) start(from checkpoint, subtasks int) *job {
	j := &job{suite: s, from: from, values: slices.Clone(from.values)}
	for subtask := range subtasks {
		o := source.OpenOptions{
			CheckpointsEnabled: true, Logger: quiet, Subtask: subtask, Parallelism: subtasks,
			State: from.state, StateBytes: 128 << 10, Notice: func(_, text string) { s.t.Errorf("unexpected notice: %s", text) },
		}
		for i := subtask; i < len(from.splits); i += subtasks {
			o.Splits = append(o.Splits, from.splits[i])
		}
		r, err := s.src.Open(s.ctx, o)
		if err != nil {
			s.t.Fatalf("Open: %v", err)
		}
		j.readers, j.active = append(j.readers, r), append(j.active, r)
	}
	return j
}

// `poll` polls the next reader. It returns false if all readers have already ended.
func (j *job) poll(limit int) bool {
	if len(j.active) == 0 {
		return false
	}
	var b source.Batch
	switch err := j.active[0].Poll(j.ctx, &b, limit); {
	case j.ctx.Err() != nil:
		j.t.Fatalf("the source has not ended after %d values", len(j.values))
	case err == nil:
		j.active = append(j.active, j.active[0])
	case !errors.Is(err, io.EOF):
		j.t.Fatalf("Poll: %v", err)
	}
	j.active = j.active[1:]
	for i := range b.Len() {
		j.values = append(j.values, string(b.Value(i)))
	}
	if len(j.values) > len(j.want) {
		j.compare()
	}
	return true
}

func (j *job) checkpoint() checkpoint {
	c := checkpoint{splits: slices.Clone(j.from.splits), values: slices.Clone(j.values)}
	for subtask, r := range j.readers {
		for i, p := range r.Positions(nil) {
			s := &c.splits[subtask+i*len(j.readers)]
			s.StartOffset, s.LeaderEpoch, s.Origin = p.NextOffset, p.LeaderEpoch, p.Origin
		}
		if _, stateful := j.src.(source.Stateful); stateful {
			c.state = append(c.state, r.(source.StatefulReader).State()...)
		}
	}
	return c
}

// finish reads to the end, and checks all values.
func (j *job) finish() {
	for j.poll(1000) {
	}
	j.close()
	j.compare()
}

func (j *job) compare() {
	if got := slices.Sorted(slices.Values(j.values)); !slices.Equal(got, j.want) {
		j.t.Fatalf("records are lost or repeated by %d subtasks that continue after %d records:\ngot  %q\nwant %q", len(j.readers), len(j.from.values), got, j.want)
	}
}

func (j *job) close() {
	for _, r := range j.readers {
		if err := r.Close(); err != nil {
			j.t.Errorf("Close: %v", err)
		}
	}
}
