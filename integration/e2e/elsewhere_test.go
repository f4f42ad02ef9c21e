//go:build full

package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The examples of docs/guides/languages.md: a program in Go reads and writes Kafka, and one in Python scores.

const paymentsJob = "payments"

type scoredPayments struct {
	t       *testing.T
	b       *broker
	c       *harness.Cluster
	in, out string
	// written counts the payments of each account.
	written int
	want    map[string]int
}

const paymentAccounts = 5

func (s *scoredPayments) startOwner() *harness.Process {
	s.t.Helper()
	return startOrders(s.t, harness.Command{
		Path: harness.Binary(s.t, "holdfast-example-payments"), Args: []string{"-bootstrap-servers", s.b.address, "-topic", s.in, "-output-topic", s.out},
		Env: s.c.ClientEnv(),
	})
}

func (s *scoredPayments) startScorer(env []string) *harness.Process {
	s.t.Helper()
	root := harness.ModuleRoot(s.t)
	return startOrders(s.t, harness.Command{
		Path: filepath.Join(root, "build", "venv-python", "bin", "python"), Args: []string{filepath.Join(root, "clients", "python", "examples", "scorer.py")},
		Env: append(env, "PYTHONPATH="+pythonClient(root)),
	})
}

// produce writes payments, one in four of which is too small to be scored.
func (s *scoredPayments) produce(n int) {
	s.t.Helper()
	var records []*kgo.Record
	for range n {
		account, amount := fmt.Sprintf("a%d", s.written%paymentAccounts), 100+s.written%900
		if s.written%4 == 0 {
			amount = 99
		} else {
			s.want[account]++
		}
		s.written++
		value, err := json.Marshal(map[string]any{"id": fmt.Sprintf("%s-%d", account, s.want[account]), "account": account, "amount": amount})
		require.NoError(s.t, err)
		records = append(records, &kgo.Record{Topic: s.in, Value: value})
	}
	ctx, cancel := limited()
	defer cancel()
	require.NoError(s.t, s.b.client.ProduceSync(ctx, records...).FirstErr())
}

// waitScored waits until each payment has its score, once, and those of an account in their order.
func (s *scoredPayments) waitScored() {
	s.t.Helper()
	next, reader := map[string]int{}, kafka.Shared(s.t).Read(s.out, 1, true)
	harness.Until(s.t, "every score", func() (err error) {
		reader.ToEnd(func(r *kgo.Record) {
			account, _, _ := strings.Cut(string(r.Key), "-")
			next[account]++
			if want := fmt.Sprintf("%s-%d", account, next[account]); string(r.Key) != want && err == nil {
				err = harness.Stop("the next score of %s is that of %s, want %s", account, r.Key, want)
			}
			if score := (struct{ Risk *float64 }{}); json.Unmarshal(r.Value, &score) != nil || score.Risk == nil || *score.Risk <= 0 {
				err = harness.Stop("%s is no score", r.Value)
			}
		})
		for account, n := range s.want {
			if err == nil && next[account] < n {
				err = fmt.Errorf("%s has %d of %d", account, next[account], n)
			}
		}
		return err
	})
}

func (s *scoredPayments) running() *holdfastv1.JobDescription {
	s.t.Helper()
	return s.c.WaitStatus(paymentsJob, holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// TestElsewhere_EachProcessAndEachNodeDies: whoever is killed, each payment is scored once, and those of an account in their order.
func TestElsewhere_EachProcessAndEachNodeDies(t *testing.T) {
	b := sharedBroker(t)
	s := &scoredPayments{t: t, b: b, c: harness.Processes(t, harness.Options{SessionTimeout: hostedSession}), in: b.topic(1), out: b.topic(1), want: map[string]int{}}
	scorer, owner := s.startScorer(s.c.ClientEnv()), s.startOwner()
	s.running()
	s.produce(300)
	s.waitScored()
	kills := map[string]func(){
		"the program of the job": func() { owner.Kill(); <-owner.Done(); s.produce(100); owner = s.startOwner() },
		"the scorer":             func() { scorer.Kill(); <-scorer.Done(); s.produce(100); scorer = s.startScorer(s.c.ClientEnv()) },
	}
	for i := range s.c.Size() {
		kills[s.c.Node(i).Name] = func() { s.c.Kill(i); s.produce(100); s.c.Start(i); s.c.WaitForAllToKnow() }
	}
	s.survives(kills)
}

// TestElsewhere_ThreeProgramsBesideAgents has a third program, which numbers the scores in its state, and an agent beside each of them.
func TestElsewhere_ThreeProgramsBesideAgents(t *testing.T) {
	b := sharedBroker(t)
	s := &scoredPayments{t: t, b: b, c: harness.Processes(t, harness.Options{SessionTimeout: hostedSession}), in: b.topic(1), out: b.topic(1), want: map[string]int{}}
	inGo := func(args ...string) func([]string) *harness.Process {
		return func(env []string) *harness.Process {
			return startOrders(t, harness.Command{Path: harness.Binary(t, harness.PaymentsOperator), Args: args, Env: env})
		}
	}
	kills, voters := map[string]func(){}, s.c.Size()
	for name, start := range map[string]func([]string) *harness.Process{
		"the program of the job": inGo("-bootstrap-servers", b.address, "-topic", s.in, "-output-topic", s.out),
		"the scorer":             s.startScorer,
		"the numberer":           inGo("-attach"),
	} {
		env := []string{"HOLDFAST_ADDRESS=" + s.c.Node(s.c.MustAddAgent()).ClientAddress}
		p := start(env)
		kills[name] = func() { p.Kill(); <-p.Done(); s.produce(100); p = start(env) }
	}
	s.c.WaitJob(paymentsJob, "subtasks on each agent", func(d *holdfastv1.JobDescription) error {
		agents := map[int]bool{}
		for _, st := range d.Subtasks {
			if i := s.c.NodeIndex(st.NodeId); i >= voters {
				agents[i] = true
			}
		}
		if len(agents) != s.c.Size()-voters {
			return fmt.Errorf("they are on %d agents", len(agents))
		}
		return nil
	})
	for i := range s.c.Size() {
		kills[s.c.Node(i).Name] = func() { s.c.Kill(i); s.produce(100); s.c.Start(i); s.c.WaitCaughtUp(i) }
	}
	s.survives(kills)
}

// survives kills one after the other while payments are on their way.
func (s *scoredPayments) survives(kills map[string]func()) {
	s.t.Helper()
	for name, kill := range kills {
		s.produce(200)
		s.c.WaitCheckpoint(paymentsJob, s.c.Completed(paymentsJob))
		s.produce(200) // which is on its way
		began := time.Now()
		kill()
		s.running()
		s.waitScored()
		s.t.Logf("%s killed: %d payments, all scored after %s", name, s.written, time.Since(began).Round(time.Millisecond))
	}
}
