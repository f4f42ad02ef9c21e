//go:build full

package integration

import (
	"fmt"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestEventTime_OfASource(t *testing.T) {
	scenario.EventTime(t, harness.InProcess(t, harness.Options{}))
}

func TestEventTime_BadFramesEndOneStream(t *testing.T) {
	scenario.BadTimes(t, harness.InProcess(t, harness.Options{}))
}

func TestEventTime_IdlenessEndsFirst(t *testing.T) {
	scenario.IdlenessEndsFirst(t, harness.InProcess(t, harness.Options{}))
}

func TestEventTime_GoesThroughEdges(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	f := harness.StartShuffler(c, harness.ShufflerConfig{Sources: 2, Counters: 3, CheckpointMs: 50, Spare: 1, Records: 3000, Watermarks: &holdfastv1.WatermarkStrategy{}})
	f.WaitMore(500)
	f.BreakCounter()
	f.WaitMore(1500)
	f.BreakSource()
	f.WaitCounted(true)
	f.Finish()
	c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

func TestEventTime_ContinuesAfterRestores(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	for _, backend := range []string{"memory", "filesystem"} {
		t.Run(backend, func(t *testing.T) { scenario.EventTimeContinues(t, c.For(t), backend) })
	}
}

// TestEventTime_Rescales has counters look that no record is late whose source was in time.
func TestEventTime_Rescales(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	rescale(t, c, harness.ShufflerConfig{CheckpointMs: 50, Watermarks: &holdfastv1.WatermarkStrategy{}})
}

// TestEventTime_Drains brings time to its end in every subtask before a savepoint. A job that begins from that continues before it.
func TestEventTime_Drains(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	cfg := harness.ShufflerConfig{Sources: 2, Counters: 3, CheckpointMs: 50, Records: 3000, Watermarks: &holdfastv1.WatermarkStrategy{}}
	f := harness.StartShuffler(c, cfg)
	f.WaitMore(500)
	cfg.Restore = &holdfastv1.RestoreFrom{Path: c.StopWithSavepoint(f.JobID, c.CheckpointDir("drained"), true)}
	f = harness.StartShuffler(c, cfg)
	f.WaitCounted(true)
	f.Finish()
	c.WaitStatus(f.JobID, holdfastv1.JobStatus_JOB_STATUS_FINISHED)
}

func TestEventTime_AfterAFailedDrain(t *testing.T) {
	scenario.EventTimeAfterAFailedDrain(t, harness.InProcess(t, harness.Options{}))
}

// TestEventTime_IsDescribed has a program whose time `holdfast describe` shows, with what holds it back: a split, and behind an edge a subtask.
func TestEventTime_IsDescribed(t *testing.T) {
	c := harness.InProcess(t, harness.Options{})
	env, events := timedEvents(t, c, 2)
	holdfast.Process(holdfast.KeyBy(events, func(e event) string { return e.Key }), "seconds", &perSecond{}).PrintTo(&lines{})
	job, done := harness.RandomName("described"), make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), job) }()
	c.Until("the time of both operators", func() error {
		d, err := c.Describe(job)
		if err != nil {
			return err
		}
		by := map[string]bool{}
		for _, s := range d.Subtasks {
			if s.Flow.GetWatermarkMs() > 0 {
				by[strings.TrimRight(s.Flow.GetHeldBackBy(), "01()")] = true
			}
		}
		if len(by) != 2 || !by["offsets "] {
			return fmt.Errorf("time is held back by %v", by)
		}
		return nil
	})
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}
