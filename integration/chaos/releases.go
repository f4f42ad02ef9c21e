package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Change is what a release has that the one before it had not.
type Change string

// The changes of releases, and what goes wrong with them.
const (
	Function    Change = "another function in an equal graph"
	Interval    Change = "another checkpoint interval"
	Operators   Change = "other operators without a state"
	States      Change = "a state more or less"
	Backend     Change = "another state backend"
	Parallelism Change = "another parallelism"
	Hanging     Change = "the release before it hangs in a record"
	Broken      Change = "it fails at each record, and the one before it continues"
	Two         Change = "two releases at once"
	Back        Change = "the release before is started again"
	Typo        Change = "a topic that is not there, which the next release corrects"
)

var changes = []Change{Function, Hanging, Interval, Broken, Operators, Typo, States, Two, Backend, Back, Parallelism}

// Releases is a run whose program is released again and again, under load. The processes of a
// release and of the one after it overlap.
type Releases struct {
	*Run
	// Overlap is how long the old processes live beside the new ones.
	Overlap time.Duration
	// Done counts what was released.
	Done map[Change]int

	random *rand.Rand
	number int      // of the newest release
	now    release  // that works
	before *release // it; nil: there is none to go back to
}

// release is one version of the program with its processes.
type release struct {
	name      string
	job       job.Job
	operators []*harness.Operator
}

// StartReleases starts a cluster and the first release of a job with an exactly-once sink.
func StartReleases(t testing.TB, o harness.Options, seed uint64) *Releases {
	t.Helper()
	k := kafka.Shared(t)
	x := &Releases{
		Run: NewRun(t, harness.Processes(t, o), k, seed, partitions, 100, job.ExactlyOnce), Overlap: time.Second,
		Done: map[Change]int{}, random: rand.New(rand.NewPCG(seed, 1<<41)),
	}
	x.Job.Parallelism, x.Job.Directory = 2, x.C.CheckpointDir(x.Job.Name)
	x.now = x.start(x.Job)
	x.wait(x.now)
	return x
}

// Step releases the next version, kills somebody meanwhile, and compares a checkpoint that the
// version has completed with the input.
func (x *Releases) Step(n int) {
	x.T.Helper()
	c := changes[n%len(changes)]
	began := time.Now()
	killed := -1
	if n%3 == 2 {
		killed = x.C.Leader().Index
	}
	x.release(c, killed)
	if killed >= 0 {
		x.C.Start(killed)
		x.C.WaitForAllToKnow()
	}
	x.WaitProgress()
	x.Done[c]++
	x.T.Logf("release %d, %s: %s; leader killed: %v", x.number, c, time.Since(began).Round(time.Millisecond), killed >= 0)
}

func (x *Releases) release(c Change, kill int) {
	x.T.Helper()
	next := x.now.job
	switch c {
	case Interval:
		next.Interval = time.Duration(200+100*x.random.IntN(8)) * time.Millisecond
	case Operators:
		next.Maps = (next.Maps + 1 + x.random.IntN(2)) % 3
	case States:
		next.More = !next.More
	case Backend:
		next.Backend = other([]string{"memory", "filesystem", "rocksdb"}, next.Backend, x.random)
	case Parallelism:
		next.Parallelism = other([]int{1, 2, 4}, next.Parallelism, x.random)
	case Hanging:
		if err := os.WriteFile(x.now.job.StallFile, nil, 0o600); err != nil {
			x.T.Fatal(err)
		}
	case Broken:
		x.broken(next, kill)
		return
	case Two:
		x.two(next, kill)
		return
	case Back:
		x.back(kill)
		return
	case Typo:
		next.Output += "-mistyped"
		x.replace(x.start(next), -1)
		x.Feed.Produce(20)
		next.Output = x.Job.Output
	}
	x.replace(x.start(next), kill)
}

// other is one of some values that is not the one that is there.
func other[T comparable](of []T, now T, r *rand.Rand) T {
	of = slices.DeleteFunc(slices.Clone(of), func(v T) bool { return v == now })
	return of[r.IntN(len(of))]
}

// start starts the processes of a new release: one more than it needs.
func (x *Releases) start(j job.Job) release {
	x.T.Helper()
	x.number++
	return x.startAs("release-"+strconv.Itoa(x.number), j)
}

func (x *Releases) startAs(name string, j job.Job) release {
	x.T.Helper()
	j.StallFile = filepath.Join(x.T.TempDir(), "stall")
	output := x.Job.Output
	defer func() { x.Job.Output = output }()
	x.Job, x.Env = j, []string{"HOLDFAST_RELEASE=" + name}
	if !j.More {
		x.Env = append(x.Env, "HOLDFAST_DROP_STATES=counter/last")
	}
	r := release{name: name, job: j}
	for i := range j.Parallelism + 1 {
		r.operators = append(r.operators, x.Start(i%x.C.Size()))
	}
	return r
}

// replace waits until a release has the job, ends the processes of the one before it, and remembers both.
func (x *Releases) replace(next release, kill int) {
	x.T.Helper()
	if kill >= 0 {
		x.C.Kill(kill)
	}
	x.wait(next)
	time.Sleep(x.Overlap) // both versions run, as in a rolling deployment
	x.bury(x.now)
	old := x.now
	x.before, x.now = &old, next
}

func (x *Releases) bury(r release) {
	for _, o := range r.operators {
		x.Bury(o)
	}
}

// wait waits until a release has the job and every subtask of it runs.
func (x *Releases) wait(r release) {
	x.T.Helper()
	x.C.WaitJob(x.Job.Name, r.name+" to have the job", func(d *holdfastv1.JobDescription) error {
		if d.Summary.Release != r.name {
			return fmt.Errorf("%s has it (%s), reason %v", d.Summary.Release, d.Summary.Status, d.Reason)
		}
		return nil
	})
	x.WaitRunning(0)
}

// broken releases a version that fails at each record. The one before it must have the job again.
func (x *Releases) broken(j job.Job, kill int) {
	x.T.Helper()
	j.Broken = true
	bad := x.start(j)
	if kill >= 0 {
		x.C.Kill(kill)
	}
	x.C.WaitJob(x.Job.Name, bad.name+" to have failed", func(d *holdfastv1.JobDescription) error {
		for _, g := range d.Generations {
			if g.Release == bad.name && g.Reason != nil && g.EndedMs > 0 {
				return nil
			}
		}
		return fmt.Errorf("the generations are %v", d.Generations)
	})
	x.Job = x.now.job
	x.wait(x.now)
	x.bury(bad)
}

// two releases two versions at the same moment. One of them must have the job in the end.
func (x *Releases) two(j job.Job, kill int) {
	x.T.Helper()
	second := j
	second.Maps = (j.Maps + 1) % 3
	both := []release{x.start(j), x.start(second)}
	if kill >= 0 {
		x.C.Kill(kill)
	}
	var has int
	x.C.WaitJob(x.Job.Name, "one of two releases to have the job", func(d *holdfastv1.JobDescription) error {
		has = slices.IndexFunc(both, func(r release) bool { return r.name == d.Summary.Release })
		gone := 0
		for _, g := range d.Generations {
			if g.Status == holdfastv1.GenerationStatus_GENERATION_STATUS_CANDIDATE {
				return fmt.Errorf("%s waits", g.Release)
			}
			if has >= 0 && g.Release == both[1-has].name {
				gone++
			}
		}
		if has < 0 || gone == 0 {
			return fmt.Errorf("%s has the job; the generations are %v", d.Summary.Release, d.Generations)
		}
		return nil
	})
	x.Job = both[has].job
	x.bury(both[1-has])
	x.replace(both[has], -1)
}

// back starts the release before the present one again, whose processes are gone: it must take over although it was replaced.
func (x *Releases) back(kill int) {
	x.T.Helper()
	x.bury(x.now)
	x.now.operators = nil
	x.replace(x.startAs(x.before.name, x.before.job), kill)
}

// WithoutOutput returns the longest time that a take-over took, as the cluster tells it.
func (x *Releases) WithoutOutput() time.Duration {
	x.T.Helper()
	longest := uint64(0)
	for _, g := range x.C.MustDescribe(x.Job.Name).Generations {
		longest = max(longest, g.WithoutOutputMs)
	}
	return time.Duration(longest) * time.Millisecond
}
