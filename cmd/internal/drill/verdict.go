package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Result is the last line of `drill -o json`.
type Result struct {
	// Drill is "ok", "failed" or "interrupted".
	Drill string `json:"drill"`
	Job   string `json:"job"`
	// Faults lists the faults that the job has survived.
	Faults []Pause `json:"faults"`
	// Check is "passed", "failed" or "not run".
	Check       string   `json:"check"`
	Verified    []string `json:"verified"`
	NotVerified []string `json:"not_verified"`
	Error       string   `json:"error,omitempty"`
}

// Pause records what one fault has cost.
type Pause struct {
	Fault  Fault  `json:"fault"`
	Target string `json:"target"`
	Pid    int    `json:"pid"`
	// PauseMs is the longest time that the job took to complete a checkpoint and publish its output.
	PauseMs int64 `json:"pause_ms"`
	// Records is the number of records that the job read from the fault until its end.
	Records uint64 `json:"records"`
}

// The values of Result.Check.
const (
	checkPassed = "passed"
	checkFailed = "failed"
	checkNotRun = "not run"
)

// checkGrace is how long an interrupted check may take to end, and how long its children may keep its output open.
const checkGrace = 2 * time.Second

// `check` runs the user's check, if there is one.
func (d *drill) check(ctx context.Context) error {
	if d.cfg.Check == "" {
		return nil
	}
	d.Say("running the check: %s", d.cfg.Check)
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", d.cfg.Check)
	cmd.Env = append(os.Environ(), d.cfg.CheckEnv...)
	cmd.Stdout, cmd.Stderr = d.cfg.CheckOut, d.cfg.CheckOut
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = checkGrace
	err := cmd.Run()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		d.result.Check = checkFailed
		return fmt.Errorf("the job has continued after each fault, but the check of its results ended with %w", err)
	}
	d.result.Check = checkPassed
	return nil
}

// `conclude` completes the result, and prints it.
func (d *drill) conclude(err error) {
	r := &d.result
	r.Verified, r.NotVerified = d.verified(), d.notVerified()
	switch {
	case err == nil:
		r.Drill = "ok"
	case errors.Is(err, context.Canceled):
		r.Drill = "interrupted"
	default:
		r.Drill, r.Error = "failed", strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if len(r.Faults) > 0 {
		d.Text("\n%-15s %7s  %s\n", "FAULT", "PAUSE", "RECORDS READ")
	}
	for _, p := range r.Faults {
		d.Text("%-15s %7s  %d\n", p.Fault, seconds(time.Duration(p.PauseMs)*time.Millisecond), p.Records)
	}
	d.list("Verified", r.Verified)
	d.list("Not verified", r.NotVerified)
}

func (d *drill) list(title string, items []string) {
	if len(items) > 0 {
		d.Text("\n%s:\n  - %s\n", d.Style.Bold(title), strings.Join(items, "\n  - "))
	}
}

func (d *drill) verified() []string {
	items := []string{}
	if faults := d.result.Faults; len(faults) > 0 {
		worst := slices.MaxFunc(faults, func(a, b Pause) int { return cmp.Compare(a.PauseMs, b.PauseMs) })
		items = append(items, fmt.Sprintf("the job continued after each fault that is listed, within %s", seconds(time.Duration(worst.PauseMs)*time.Millisecond)))
	}
	if d.result.Check == checkPassed {
		items = append(items, "your check passed afterwards")
	}
	return items
}

func (d *drill) notVerified() (items []string) {
	if d.cfg.Check == "" {
		items = append(items, "that the results are right: give a command that tests them with --check")
	} else if d.result.Check == checkNotRun {
		items = append(items, "that the results are right: the check has not run to its end")
	}
	var idle []string
	for _, p := range d.result.Faults {
		if p.Records == 0 {
			idle = append(idle, string(p.Fault))
		}
	}
	if len(idle) > 0 {
		items = append(items, fmt.Sprintf("what happens to in-flight records: none arrived during %s; send input while the drill runs", strings.Join(idle, ", ")))
	}
	items = append(items, d.untried()...)
	for _, g := range d.job.GetGuarantees() {
		if g.GetGuarantee() != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			items = append(items, fmt.Sprintf("exactly-once output of %q, which %s", g.GetOperatorUid(), g.GetText()))
		}
	}
	return append(items, "other faults, such as a full disk, a network partition, or an outage of Kafka or a database")
}

// `untried` lists the faults that the job has not survived, with one item for each reason.
func (d *drill) untried() (items []string) {
	var reasons []string
	faults := map[string][]string{}
	for _, f := range Faults() {
		reason := cmp.Or(d.skipped[f], "the drill ended too early")
		switch {
		case slices.ContainsFunc(d.result.Faults, func(p Pause) bool { return p.Fault == f }), reason == string(noWorker):
			continue
		case !slices.Contains(d.cfg.Faults, f):
			reason = "left out by --faults"
		}
		if faults[reason] == nil {
			reasons = append(reasons, reason)
		}
		faults[reason] = append(faults[reason], string(f))
	}
	for _, reason := range reasons {
		items = append(items, strings.Join(faults[reason], ", ")+": "+reason)
	}
	return items
}
