package demo

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/democheck"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
)

// Result is the last line of the demo.
type Result struct {
	// Demo is "ok" or "failed".
	Demo          string `json:"demo"`
	Records       int64  `json:"records"`
	Lost          int64  `json:"lost"`
	DoubleCounted int64  `json:"double_counted"`
	LeaderKills   int    `json:"leader_kills"`
	OperatorKills int    `json:"operator_kills"`
	HostKills     int    `json:"host_kills"`
	Reprinted     int64  `json:"reprinted"`
	LongestGapMs  int64  `json:"longest_gap_ms"`
	ReplicasEqual bool   `json:"replicas_equal"`
	Checkpoints   uint64 `json:"checkpoints"`
	DurationMs    int64  `json:"duration_ms"`
	Kills         []Kill `json:"kills"`
	Error         string `json:"error,omitempty"`
}

// Kill records one SIGKILL and how long the recovery took.
type Kill struct {
	// Killed is "leader", "operator" or "host".
	Killed string `json:"killed"`
	Pid    int    `json:"pid"`
	// GapMs is the longest time without a newly counted record. It is measured from the kill until a checkpoint completes with all
	// processes back.
	GapMs int64 `json:"gap_ms"`
	// LeaderMs is how long there was no leader.
	LeaderMs int64 `json:"leader_ms,omitempty"`
	// CheckpointMs is how long it took until the next checkpoint was complete.
	CheckpointMs int64 `json:"checkpoint_ms"`

	at time.Time
	// `checkpoint` is the newest checkpoint that completed before the kill.
	checkpoint uint64
}

// drain stops the traffic and waits until every record has been counted, printed and checkpointed.
func (d *demo) drain(ctx context.Context) error {
	flush, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	if err := d.Slowly("the last records to be acknowledged", func() error { return d.traffic.pause(flush) }); err != nil {
		return err
	}
	want, total := d.traffic.counts()
	d.Say("no more records are written, after %d", total)
	// If a count never arrives, leave it to the checker to quantify the loss.
	late := d.Until(ctx, "every record to be counted and printed", func(context.Context) (bool, error) {
		return d.watch.reached(want), d.watch.failure()
	})
	if late != nil {
		return errors.Join(late, d.check(ctx))
	}
	done, err := jobs.TakeCheckpoint(ctx, d.API, jobName)
	if err != nil {
		return fmt.Errorf("take the last checkpoint: %w", err)
	}
	d.Say("all of them are counted, printed and in checkpoint %d", done.GetId())
	job, err := d.describe(ctx)
	if err != nil {
		return err
	}
	d.result.Checkpoints = job.GetCheckpointCounts().GetCompleted()
	return nil
}

// check verifies the run in a process that shares no code with the workers.
func (d *demo) check(ctx context.Context) error {
	report, err := d.runChecker(ctx)
	if err != nil {
		return fmt.Errorf("the checker: %w", err)
	}
	_, total := d.traffic.counts()
	r := &d.result
	r.Records, r.Lost, r.DoubleCounted, r.Reprinted = report.Records, report.Lost, report.DoubleCounted, report.Reprinted
	r.ReplicasEqual = report.ReplicasEqual
	for _, k := range r.Kills {
		r.LongestGapMs = max(r.LongestGapMs, k.GapMs)
	}
	for _, p := range report.Problems {
		d.Bad("%s", p)
	}
	switch {
	case !report.OK:
		return errors.New("the counts are wrong: " + strings.Join(report.Problems, "; "))
	case report.Records != total:
		return fmt.Errorf("the topic holds %d records, but %d were produced and acknowledged", report.Records, total)
	}
	d.Good("%d records of %d words: 0 lost, 0 counted twice", report.Records, report.Words)
	d.Then("a separate process read the topic again to check this")
	d.Good("the replicas on %d nodes are equal", report.Replicas)
	return nil
}

func (d *demo) runChecker(ctx context.Context) (*democheck.Report, error) {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, d.holdfast, "demo-check",
		"--address", strings.Join(d.Cluster.Addresses(), ","),
		"--bootstrap-servers", d.brokers(), "--topic", topic,
		"--job", jobName, "--uid", stateUID, "--state", stateName,
		"--output-dir", d.outputDir(), "--replicas", strconv.Itoa(nodeCount), "-o", "json")
	cmd.Env = append(os.Environ(), withoutTLS()...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := d.Slowly("the checker", cmd.Run)
	report := &democheck.Report{}
	// If the counts are wrong, the checker still prints a report, and exits with code 1.
	if jsonErr := json.Unmarshal(stdout.Bytes(), report); jsonErr != nil {
		return nil, fmt.Errorf("no report: %w: %s", errors.Join(err, jsonErr), strings.TrimSpace(stderr.String()))
	}
	if err != nil && report.OK {
		return nil, fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return report, nil
}

// `typed` returns the command that the user types to run this program.
func (d *demo) typed() string {
	self, err := os.Stat(d.holdfast)
	if err != nil {
		return d.holdfast
	}
	if path, err := exec.LookPath("holdfast"); err == nil {
		if found, err := os.Stat(path); err == nil && os.SameFile(found, self) {
			return "holdfast"
		}
	}
	return d.holdfast
}

// `next` suggests what to try after a successful demo.
func (d *demo) next() {
	d.Text(`
Next:

  %[1]s demo --keep      leave all this running, to try other commands
  %[1]s cluster start    start a cluster of your own
`, d.typed())
}

// `play` keeps the cluster and the traffic running until ctx ends, and suggests what to try.
func (d *demo) play(ctx context.Context) {
	d.traffic.start(ctx)
	dir, address := d.Cluster.Dir(), strings.Join(d.Cluster.Addresses(), ",")
	d.Text(`
It continues, with new records, until Ctrl-C. In another terminal:

  export HOLDFAST_ADDRESS=%s
  %[2]s cluster status
  %[2]s describe %[4]s
  %[2]s state list %[4]s
  %[2]s checkpoint %[4]s
  %[2]s node kill leader --dir %[3]s
  %[2]s node start NODE --dir %[3]s
  tail -f %[5]s/*.out

`, address, d.typed(), dir, jobName, d.outputDir())
	d.cfg.Verdict(d.result)
	<-ctx.Done()
}
