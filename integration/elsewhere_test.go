//go:build full

package integration

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// A job of two programs: one has the graph, the other one a function with keyed state. Here both are in one process, with an
// environment each.

// payment crosses the edge to the scorer as JSON.
type payment struct {
	Account string `json:"account"`
	Amount  int64  `json:"amount"`
}

var seen = holdfast.ValueStateDescriptor[int64]{Name: "seen"}

// scorer numbers the payments of each account.
type scorer struct{ n *holdfast.ValueState[int64] }

func (s *scorer) Open(ctx holdfast.RuntimeContext) (err error) {
	s.n, err = holdfast.GetState(ctx, seen)
	return err
}

func (s *scorer) ProcessElement(p payment, account string, out holdfast.Collector[string]) error {
	if account != p.Account {
		return fmt.Errorf("the key is %q of %v", account, p)
	}
	n, err := s.n.Value()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("%s=%d", account, n+1))
	return s.n.Update(n + 1)
}

// startScored submits the job; its output comes from the scorer.
func startScored(t *testing.T, c *harness.Cluster, job string, parallelism, records int) (*lines, chan error) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	env.SetParallelism(parallelism)
	env.EnableCheckpointing(100 * time.Millisecond)
	payments := holdfast.FromSource(env, "payments", datagen.NewSource(datagen.Options{Splits: 2, Records: int64(records), RecordsPerSecond: 1000}), func(r holdfast.Record) (payment, error) {
		return payment{fmt.Sprintf("k%d", r.Offset%7), r.Offset}, nil
	})
	out := &lines{}
	scores := holdfast.Elsewhere[string](holdfast.KeyBy(payments, func(p payment) string { return p.Account }), "scorer", seen)
	scores.PrintTo(out)
	done := make(chan error, 1)
	go func() { done <- env.Execute(t.Context(), job) }()
	return out, done
}

func startScorer(t *testing.T, c *harness.Cluster, job string) chan error {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
	attached := env.Attach(job)
	holdfast.AttachProcess(attached, "scorer", &scorer{})
	done := make(chan error, 1)
	go func() { done <- attached.Execute(t.Context()) }()
	return done
}

func ends(t *testing.T, what string, done chan error) {
	t.Helper()
	select {
	case err := <-done:
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	case <-time.After(2 * time.Minute):
		t.Fatalf("%s does not end", what)
	}
}

func TestElsewhere_TwoProgramsRunOneJob(t *testing.T) {
	for _, parallelism := range []int{1, 3} {
		t.Run(fmt.Sprint("parallelism ", parallelism), func(t *testing.T) {
			c, job := harness.InProcess(t, harness.Options{}), harness.RandomName("scored")
			const records = 1000
			scores := startScorer(t, c, job) // waits for the job
			out, done := startScored(t, c, job, parallelism, records)
			c.Until("some scores", func() error {
				if n := len(out.all()); n < records/4 {
					return fmt.Errorf("%d", n)
				}
				return nil
			})
			victim := c.Followers()[0]
			c.Kill(victim)
			c.Start(victim)
			ends(t, "the job", done)
			ends(t, "the scorer", scores)
			got, want := map[string]bool{}, map[string]int{}
			for _, l := range out.all() { // a restart may print a line again
				got[l] = true
			}
			for offset := range records {
				want[fmt.Sprintf("k%d", offset%7)] += 2
			}
			for key, n := range want {
				for i := 1; i <= n; i++ {
					if !got[fmt.Sprintf("%s=%d", key, i)] {
						t.Fatalf("%s has no score %d of %d", key, i, n)
					}
				}
			}
			if len(got) != 2*records {
				t.Errorf("%d different scores of %d payments: %s", len(got), 2*records, strings.Join(out.all()[:10], " "))
			}
		})
	}
}

// TestElsewhere_SaysWhoIsMissing: which operator has no function, and who is there; and a function of other types is refused.
func TestElsewhere_SaysWhoIsMissing(t *testing.T) {
	c, job := harness.InProcess(t, harness.Options{}), harness.RandomName("scored")
	_, done := startScored(t, c, job, 1, 10)
	want := `the operator "scorer" runs in another program, and no process that has it is attached; connected: holdfast-go with "payments", "scorer-output", "scorer-output-print"`
	c.WaitJob(job, "what it waits for", func(d *holdfastv1.JobDescription) error {
		if d.WaitsFor != want {
			return fmt.Errorf("it waits for %q, want %q", d.WaitsFor, want)
		}
		return nil
	})
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...))
	attached := env.Attach(job)
	holdfast.AttachMap(attached, "scorer", holdfast.MapFunc[payment, int64](func(payment) (int64, error) { return 0, nil }))
	err := attached.Execute(t.Context())
	if text := `operator "scorer" of job "` + job + `" emits values of the type string, but the function of this program returns "int64"`; err == nil || !strings.Contains(err.Error(), text) || holdfast.ExitCode(err) != holdfast.ExitRefused {
		t.Errorf("exit code %d, %v, want %s", holdfast.ExitCode(err), err, text)
	}
	scores := startScorer(t, c, job)
	ends(t, "the job", done)
	ends(t, "the scorer", scores)
}

// TestElsewhere_UpdateCostsOneRestart: when the first process of the old release of a function goes, all subtasks move to the new one.
func TestElsewhere_UpdateCostsOneRestart(t *testing.T) {
	c, job := harness.InProcess(t, harness.Options{}), harness.RandomName("scored")
	out, done := startScored(t, c, job, 2, 100_000)
	start := func(release string) (stop func()) {
		t.Setenv("HOLDFAST_RELEASE", release)
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithTaskSlots(1), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
		attached := env.Attach(job)
		holdfast.AttachProcess(attached, "scorer", &scorer{})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- attached.Execute(ctx) }()
		return func() { cancel(); t.Log(<-ended) }
	}
	old := []func(){start("v1"), start("v1")}
	c.WaitStatus(job, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	standby := func(n uint32) func(*holdfastv1.JobDescription) error {
		return func(d *holdfastv1.JobDescription) error {
			if d.Summary.Status != holdfastv1.JobStatus_JOB_STATUS_RUNNING || d.StandbySlots != n {
				return fmt.Errorf("%s, %d streams stand by, want %d", d.Summary.Status, d.StandbySlots, n)
			}
			return nil
		}
	}
	c.WaitJob(job, "no stream to stand by", standby(0))
	start("v2")
	start("v2")
	before := c.WaitJob(job, "the new release to stand by", standby(2))
	old[0]()
	moved := c.WaitJob(job, "the new release to work", standby(1))
	old[1]()
	after := c.WaitJob(job, "the old release to be gone", standby(0))
	attempt := func(d *holdfastv1.JobDescription) uint64 { return d.Subtasks[0].Attempt }
	if attempt(before) == attempt(moved) || attempt(moved) != attempt(after) {
		t.Errorf("the attempts are %d before, %d with one old process and %d without any; want one restart", attempt(before), attempt(moved), attempt(after))
	}
	counted := len(out.all())
	c.Until("more scores", func() error {
		if n := len(out.all()); n <= counted {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	require.NoError(t, c.Cancel(job))
	t.Log(<-done) // that it was cancelled
}

// TestElsewhere_NewVersionOfTheJob takes over with the function that is there, which keeps its state.
func TestElsewhere_NewVersionOfTheJob(t *testing.T) {
	c, job := harness.InProcess(t, harness.Options{}), harness.RandomName("scored")
	scores := startScorer(t, c, job)
	some := func(of *lines) {
		t.Helper()
		c.Until("some scores", func() error {
			if n := len(of.all()); n < 100 {
				return fmt.Errorf("%d", n)
			}
			return nil
		})
	}
	t.Setenv("HOLDFAST_RELEASE", "v1")
	first, old := startScored(t, c, job, 1, 1_000_000)
	some(first)
	t.Setenv("HOLDFAST_RELEASE", "v2")
	second, done := startScored(t, c, job, 1, 1_000_000)
	some(second)
	require.NoError(t, c.Cancel(job))
	for _, ended := range []chan error{old, done, scores} {
		t.Log(<-ended) // that it was cancelled
	}
	got, most := map[string]bool{}, map[string]int{}
	for _, l := range append(first.all(), second.all()...) {
		got[l] = true
		key, n, _ := strings.Cut(l, "=")
		count, err := strconv.Atoi(n)
		require.NoError(t, err)
		most[key] = max(most[key], count)
	}
	for key, n := range most {
		for i := 1; i <= n; i++ {
			if !got[fmt.Sprintf("%s=%d", key, i)] {
				t.Fatalf("%s has no score %d of %d", key, i, n)
			}
		}
		if slices.Contains(second.all(), key+"=1") {
			t.Errorf("the new version has begun anew with %s", key)
		}
	}
	if len(most) != 7 {
		t.Errorf("%d accounts have scores", len(most))
	}
}
