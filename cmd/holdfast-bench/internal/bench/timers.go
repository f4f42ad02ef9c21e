package bench

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
)

// TimersConfig says how many timers are due at once.
type TimersConfig struct {
	// Operator is the command line of the processes that set them.
	Operator []string
	Timers   int
	// Rounds are turns on each of Backends, with checkpoints every Interval.
	Rounds   int
	Backends []string
	Interval time.Duration
	Profiles TopicProfiles
}

// TimersReport is how long it takes until all have fired.
type TimersReport struct {
	Versions   Versions            `json:"versions"`
	Machine    machine.Description `json:"machine"`
	Timers     int                 `json:"timers"`
	IntervalMs float64             `json:"interval_ms"`
	Rows       []TimersRow         `json:"rows"`
}

// TimersRow is one backend. The time is from the last record to the last timer, and the processor time that of the operator and
// the nodes.
type TimersRow struct {
	Backend    string `json:"backend"`
	Ms         Spread `json:"ms"`
	CPUSeconds Spread `json:"cpu_seconds"`
}

// Timers lets timers fire that are all due at the same time.
func Timers(ctx context.Context, cfg Config, f TimersConfig) (r *TimersReport, err error) {
	r = &TimersReport{Versions: TheseVersions(), Machine: machine.Describe(), Timers: f.Timers, IntervalMs: milliseconds(f.Interval)}
	c, err := openPatient(ctx, cfg, f.Profiles.nodeFlags()...)
	if err != nil {
		return nil, err
	}
	defer closing(c, &err)
	took, cpu := map[string][]float64{}, map[string][]float64{}
	for round := range f.Rounds {
		for i, backend := range f.Backends {
			cfg.Note(fmt.Sprintf("round %d of %d, %s", round+1, f.Rounds, backend))
			ms, seconds, err := c.timers(ctx, f, backend, f.Profiles.of(i, round))
			if err != nil {
				return nil, fmt.Errorf("%s: %w", backend, err)
			}
			took[backend], cpu[backend] = append(took[backend], ms), append(cpu[backend], seconds)
		}
	}
	for _, backend := range f.Backends {
		r.Rows = append(r.Rows, TimersRow{Backend: backend, Ms: spreadOf(took[backend]), CPUSeconds: spreadOf(cpu[backend])})
	}
	return r, nil
}

// timers is one turn.
func (c *cluster) timers(ctx context.Context, f TimersConfig, backend string, files TopicProfiles) (ms, cpu float64, err error) {
	leader, others, err := c.nodes(ctx)
	if err != nil {
		return 0, 0, err
	}
	nodes := append(others, leader)
	op, err := c.startOperator(ctx, jobName(), f.Operator, "--count", "timers", "--records", strconv.Itoa(f.Timers), "--backend", backend,
		"--interval", f.Interval.String(), "--directory", "file://"+c.room(), "--cpu-profile", files.CPU)
	if err != nil {
		return 0, 0, err
	}
	defer c.cancelJob(op.job)
	defer op.end()
	if _, err := op.line(); err != nil {
		return 0, 0, err
	}
	before, err := c.readNodes(ctx, nodes, "")
	if err != nil {
		return 0, 0, err
	}
	var profiles []chan nodeProfile
	if files.Node != "" {
		profiles = profileNodes(ctx, nodes, 3*time.Second)
	}
	done, err := op.line()
	if err != nil {
		return 0, 0, err
	}
	after, err := c.readNodes(ctx, nodes, "")
	if err != nil {
		return 0, 0, err
	}
	took := each(after.cpu, before.cpu, func(a, b float64) float64 { return a - b })
	if _, err = op.line(); err == nil && profiles != nil { // its profile is written
		err = (<-profiles[slices.Index(took, slices.Max(took))]).keep(files.Node)
	}
	return done.Seconds * 1000, done.CPUSeconds + sumOf(took), err
}
