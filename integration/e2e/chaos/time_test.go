//go:build full

package chaos

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/eventtime"
	"github.com/holdfast-io/holdfast/integration/eventtime/program"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
)

// TestTime_APauseChangesNoResult stalls the input of windows, timers and joins until the clock has moved the watermark past the next
// records. All results come once, and are those that follow from the records and their times.
func TestTime_APauseChangesNoResult(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	eachKind(t, func(t *testing.T, feed *eventtime.Feed, begin func(func(*eventtime.Run)) []*eventtime.Run) {
		feed.Produce(200)
		feed.Flush()
		runs := begin(func(r *eventtime.Run) { r.Program.Idle, r.Program.Quiet = time.Second, 2*time.Second })
		for _, r := range runs {
			r.WaitWatermark(feed.Next())
		}
		feed.Produce(200)
		judge(t, feed.Close(), runs)
	})
}

// TestTime_EachRoleKilled has the same programs while a process of each, the leader and a host die. In the end there are records that are
// too late.
func TestTime_EachRoleKilled(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	eachKind(t, func(t *testing.T, feed *eventtime.Feed, begin func(func(*eventtime.Run)) []*eventtime.Run) {
		// A partition whose node is away must not count as one without records.
		runs := begin(func(r *eventtime.Run) { r.Program.Idle = time.Minute })
		c, stop := runs[0].C, feed.Flow(1, 50*time.Millisecond)
		for _, r := range runs {
			r.KillOperator()
		}
		for role, node := range map[string]func() int{
			"the leader": func() int { return c.Leader().Index },
			"a host":     func() int { return c.NodeIndex(runs[0].WaitRunning(0).Subtasks[0].NodeId) },
		} {
			victim := node()
			c.Kill(victim)
			for _, r := range runs {
				r.WaitRunning(0)
				r.WaitProgress()
			}
			c.Start(victim)
			c.WaitForAllToKnow()
			t.Logf("%s was killed, and all programs went on", role)
		}
		stop()
		through := feed.Close()
		for _, r := range runs {
			r.WaitTime(through - time.Hour.Milliseconds())
		}
		feed.Late(5)
		feed.Flush()
		judge(t, through, runs)
		c.VerifyReplicas()
	})
}

// TestTime_ContinuesInAnotherLanguage moves open windows from Go to Python and back, by savepoints.
func TestTime_ContinuesInAnotherLanguage(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	c, k := harness.Processes(t, harness.Options{SessionTimeout: chaos.Session}), kafka.Shared(t)
	feed := eventtime.NewFeed(t, k, harness.Seed(), 4)
	var runs []*eventtime.Run
	for _, shape := range []program.Shape{program.Sliding, program.Sessions} {
		r := eventtime.NewRun(t, c, k, feed, shape, "go")
		r.Program.Idle, r.Program.Quiet = time.Minute, time.Hour
		runs = append(runs, r)
	}
	const each = 70
	for i, language := range []string{"go", "python", "go"} {
		for _, r := range runs {
			if i > 0 {
				r.Job.Restore = r.StopWithSavepoint()
				r.Job.Name = harness.RandomName(language)
			}
		}
		feed.Produce(each)
		feed.Flush()
		for _, r := range runs {
			r.SetLanguage(language)
			r.Begin(1 + i%2)
		}
		for _, r := range runs {
			c.Until("a checkpoint with all records", func() error {
				var read int64
				for _, next := range chaos.Positions(c.WaitCheckpoint(r.Job.Name, 0)) {
					read += next
				}
				if read < int64((i+1)*each*feed.Partitions) {
					return fmt.Errorf("it has %d", read)
				}
				return nil
			})
		}
	}
	through := feed.Close()
	feed.Flush()
	judge(t, through, runs)
}

// timeTest is a test for eachKind. begin starts the programs.
type timeTest func(t *testing.T, feed *eventtime.Feed, begin func(change func(*eventtime.Run)) []*eventtime.Run)

// eachKind runs a test on all programs, in each language, at parallelism 1 and 4.
func eachKind(t *testing.T, test timeTest) {
	shapes := harness.Shapes(program.Shapes())
	for _, language := range eventtime.Languages() {
		for _, parallelism := range []int{1, 4} {
			t.Run(fmt.Sprintf("%s_%d", language, parallelism), func(t *testing.T) {
				together := len(shapes)
				if language == "python" && parallelism > 1 { // more of these starve the nodes on two cores, until no leader lasts
					together = 2
				}
				for some := range slices.Chunk(shapes, together) {
					t.Run("from_"+string(some[0]), func(t *testing.T) { test.run(t, some, language, parallelism) })
				}
			})
		}
	}
}

// run runs the test on a new cluster.
func (test timeTest) run(t *testing.T, shapes []program.Shape, language string, parallelism int) {
	c, k := harness.Processes(t, harness.Options{SessionTimeout: chaos.Session}), kafka.Shared(t)
	feed := eventtime.NewFeed(t, k, harness.Seed(), 4)
	test(t, feed, func(change func(*eventtime.Run)) (runs []*eventtime.Run) {
		for _, shape := range shapes {
			r := eventtime.NewRun(t, c, k, feed, shape, language)
			change(r)
			r.Begin(parallelism)
			runs = append(runs, r)
		}
		return runs
	})
}

// judge compares the results of programs.
func judge(t *testing.T, through int64, runs []*eventtime.Run) {
	t.Helper()
	for _, r := range runs {
		v := r.Judge(through)
		t.Logf("%s: %+v", r.Job.Name, v)
		if err := v.Err(); err != nil {
			t.Errorf("%s: %v", r.Job.Name, err)
		}
	}
}
