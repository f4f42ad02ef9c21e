package eventtime

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/eventtime/program"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// Beside is programs with time that run beside the job of a chaos, one in each language. After some steps they end, are judged,
// and others begin, so that a long chaos has all of them.
type Beside struct {
	t    testing.TB
	x    *chaos.Chaos
	feed *Feed
	runs []*Run
	stop func() // the flow of records

	steps, begun int
}

// stint is how many steps of the chaos programs live.
const stint = 6

// NewBeside starts the first programs.
func NewBeside(t testing.TB, x *chaos.Chaos) *Beside {
	t.Helper()
	b := &Beside{t: t, x: x}
	b.begin()
	return b
}

func (b *Beside) begin() {
	b.t.Helper()
	seed := b.x.Plan.Seed + uint64(b.begun)
	b.feed = NewFeed(b.t, b.x.K, seed, 4)
	for i, language := range Languages() {
		shapes := harness.Shapes(program.Shapes())
		r := NewRun(b.t, b.x.C, b.x.K, b.feed, shapes[(int(seed%uint64(len(shapes)))+i*len(shapes)/2)%len(shapes)], language)
		// What cannot be read because a broker is away is not at its end.
		r.Program.Idle, r.Program.Quiet = time.Minute, time.Hour
		r.Job.Interval, r.Job.Timeout = time.Second, 5*time.Second
		r.Begin([]int{1, 2}[(b.begun+i)%2])
		b.runs = append(b.runs, r)
	}
	b.begun++
	b.feed.Produce(400) // the chaos may end right now, and Finish waits for results
	b.stop = b.feed.Flow(4, 200*time.Millisecond)
}

// Step kills a process of one program, or lets it go on from a savepoint at another parallelism. The chaos has just done a step, and
// everything is well.
func (b *Beside) Step() {
	b.t.Helper()
	r := b.runs[b.steps%len(b.runs)]
	b.steps++
	switch {
	case b.steps%stint == 0:
		b.Finish()
		b.begin()
	case b.steps%3 == 0:
		r.Job.Restore = r.StopWithSavepoint()
		r.Job.Name = harness.RandomName(string(r.Program.Shape))
		r.Begin(3 - r.Job.Parallelism)
	default:
		r.WaitRunning(1)
		r.KillOperator()
	}
}

// Finish lets the programs come to the end of their input and judges them.
func (b *Beside) Finish() {
	b.t.Helper()
	b.stop()
	through := b.feed.Close()
	for _, r := range b.runs {
		r.WaitTime(through - closing.Milliseconds())
	}
	b.feed.Late(3)
	b.feed.Flush()
	for _, r := range b.runs {
		v := r.Judge(through)
		b.t.Logf("%s at parallelism %d: %+v", r.Job.Name, r.Job.Parallelism, v)
		if err := v.Err(); err != nil {
			b.t.Errorf("%s: %v", r.Job.Name, err)
		}
		if err := r.C.Cancel(r.Job.Name); err != nil {
			b.t.Error(err)
		}
		for _, o := range slices.Clone(r.Operators) {
			r.Bury(o)
		}
	}
	b.runs = nil
}
