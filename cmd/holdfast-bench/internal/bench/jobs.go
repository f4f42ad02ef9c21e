package bench

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// JobsConfig says how many jobs run at a time.
type JobsConfig struct {
	Jobs []int
	// Interval is that of the checkpoints, and the time between two records of a job.
	Interval time.Duration
	// WarmUp goes before each measurement, which takes Duration.
	WarmUp, Duration time.Duration
	// Operator is the command line of the process that runs the jobs; see JobsOperator.
	Operator []string
	// LeaderProfile is a file for the CPU profile of the leader in the last measurement; "": none.
	LeaderProfile string
}

// JobsReport is what many small jobs cost a cluster.
type JobsReport struct {
	Machine    machine.Description `json:"machine"`
	Nodes      int                 `json:"nodes"`
	IntervalMs float64             `json:"interval_ms"`
	Rows       []JobsRow           `json:"rows"`
}

// JobsRow is of one number of jobs.
type JobsRow struct {
	Jobs int `json:"jobs"`
	// AllWork is how long it took, from the first submission, until every job had processed a record.
	AllWork float64 `json:"all_work_ms"`
	// Checkpoint is the mean time from the trigger of a checkpoint to its last acknowledgement.
	Checkpoint           float64 `json:"checkpoint_mean_ms"`
	CheckpointsPerSecond float64 `json:"checkpoints_per_second"`
	// Cores is the processor time of all nodes together by the clock.
	Cores float64 `json:"nodes_cores"`
	// MostStreams is how many of the streams the node with the most has, relative to all.
	MostStreams float64 `json:"most_streams_ratio"`
	// OneMore is how long one more job takes, from its submission to its first record.
	OneMore Spread `json:"one_more_job_ms"`
	// Resident is the memory of the largest node.
	Resident uint64 `json:"resident_bytes"`
	// Counted are the records in the checkpoints that were compared.
	Counted int64 `json:"counted_records"`
}

// Jobs runs many small jobs on three nodes, each number of them on new ones.
func Jobs(ctx context.Context, cfg Config, f JobsConfig) (*JobsReport, error) {
	r := &JobsReport{Machine: machine.Describe(), Nodes: size, IntervalMs: milliseconds(f.Interval)}
	for _, n := range f.Jobs {
		row, err := manyJobs(ctx, cfg, f, n)
		if err != nil {
			return nil, fmt.Errorf("%d jobs: %w", n, err)
		}
		r.Rows = append(r.Rows, row)
	}
	return r, nil
}

func manyJobs(ctx context.Context, cfg Config, f JobsConfig, n int) (row JobsRow, err error) {
	row.Jobs = n
	c, err := open(ctx, cfg, TopicProfiles{Node: f.LeaderProfile}.nodeFlags()...)
	if err != nil {
		return row, err
	}
	defer closing(c, &err)
	leader, others, err := c.nodes(ctx)
	if err != nil {
		return row, err
	}
	all := append(others, leader)
	cfg.Note(fmt.Sprintf("starting %d jobs", n))
	name := jobName()
	op, err := c.startOperator(ctx, name, f.Operator, "--jobs", fmt.Sprint(n), "--interval", f.Interval.String(), "--quiet", (f.WarmUp + f.Duration + time.Second).String())
	if err != nil {
		return row, err
	}
	defer op.end()
	line, err := op.line()
	if err != nil {
		return row, err
	}
	row.AllWork = line.Seconds * 1000
	cfg.Note(fmt.Sprintf("measuring %d jobs", n))
	if err := c.steady(ctx, f, leader, all, &row); err != nil {
		return row, err
	}
	var more []float64
	for range moreJobs {
		line, err := op.line()
		if err != nil {
			return row, err
		}
		more = append(more, line.Seconds*1000)
	}
	row.OneMore = spreadOf(more)
	op.end()
	cfg.Note("comparing checkpoints with their positions")
	for i := range n {
		counted, err := c.checkCounted(ctx, manyJobName(name, i))
		if err != nil {
			return row, err
		}
		row.Counted += counted
	}
	return row, nil
}

// steady measures jobs that work.
func (c *cluster) steady(ctx context.Context, f JobsConfig, leader node, all []node, row *JobsRow) error {
	if err := pause(ctx, f.WarmUp); err != nil {
		return err
	}
	before, err := c.jobsSoFar(ctx, leader, all)
	if err != nil {
		return err
	}
	if f.LeaderProfile != "" {
		err = (<-profileNodes(ctx, []node{leader}, f.Duration)[0]).keep(f.LeaderProfile)
	} else {
		err = pause(ctx, f.Duration)
	}
	if err != nil {
		return err
	}
	after, err := c.jobsSoFar(ctx, leader, all)
	if err != nil {
		return err
	}
	seconds, checkpoints := after.at.Sub(before.at).Seconds(), after.checkpoints-before.checkpoints
	if checkpoints == 0 {
		return fmt.Errorf("no checkpoint completed in %s", f.Duration)
	}
	row.Checkpoint = (after.checkpointSeconds - before.checkpointSeconds) / checkpoints * 1000
	row.CheckpointsPerSecond = checkpoints / seconds
	row.Cores = (after.cpu - before.cpu).Seconds() / seconds
	sum := 0.0
	for _, n := range after.streams {
		sum += n
	}
	row.MostStreams, row.Resident = slices.Max(after.streams)/sum, after.resident
	return nil
}

// jobsReading is what nodes have done so far.
type jobsReading struct {
	at                             time.Time
	cpu                            time.Duration
	checkpoints, checkpointSeconds float64
	streams                        []float64
	resident                       uint64
}

func (c *cluster) jobsSoFar(ctx context.Context, leader node, all []node) (r jobsReading, err error) {
	for _, n := range all {
		cpu, err := cpuOf(n.pid)
		if err != nil {
			return r, err
		}
		memory, err := memoryOf(n.pid)
		if err != nil {
			return r, err
		}
		r.cpu, r.resident = r.cpu+cpu, max(r.resident, memory.Resident)
	}
	r.at = time.Now() // what follows takes longer
	const checkpoint = "holdfast_coordinator_checkpoint_duration_seconds"
	if r.checkpoints, err = metricOf(ctx, leader.metrics, checkpoint+"_count"); err != nil {
		return r, err
	}
	if r.checkpointSeconds, err = metricOf(ctx, leader.metrics, checkpoint+"_sum"); err != nil {
		return r, err
	}
	for _, n := range all {
		streams, err := metricOf(ctx, n.metrics, `holdfast_stateserver_streams{state="holding"}`)
		if err != nil {
			return r, err
		}
		r.streams = append(r.streams, streams)
	}
	return r, nil
}
