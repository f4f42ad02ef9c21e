//go:build full

package semantics

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/clients/conformance"
	"github.com/holdfast-io/holdfast/integration/chaos"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// scenario is one in which no node dies.
type scenario struct {
	name string
	run  func(*scene)
}

// scene is a job whose input a test writes by hand.
type scene struct {
	t testing.TB
	c *harness.Cluster
	k *kafka.Cluster
	// own is the language that is tested, and other the one that it works with.
	own, other conformance.Language
	job, topic string
	// env are more variables of the operators that are started next.
	env []string
}

func newScene(t testing.TB, c *harness.Cluster, own, other conformance.Language) *scene {
	t.Helper()
	k := kafka.Shared(t)
	return &scene{t: t, c: c.For(t), k: k, own: own, other: other, job: harness.RandomName("job"), topic: k.Topic("input", 1)}
}

func (s *scene) produce(values ...string) { s.t.Helper(); s.produceAt(time.Time{}, values...) }

// produceAt adds records of a time.
func (s *scene) produceAt(at time.Time, values ...string) {
	s.t.Helper()
	for _, v := range values {
		if err := s.k.Client().ProduceSync(context.Background(), &kgo.Record{Topic: s.topic, Value: []byte(v), Timestamp: at}).FirstErr(); err != nil {
			s.t.Fatalf("produce %q: %v", v, err)
		}
	}
}

// start starts the test operator of a language on the topic, with checkpoints unless the flags say otherwise.
func (s *scene) start(l conformance.Language, flags ...string) *harness.Operator {
	s.t.Helper()
	path, words := l.Operator()
	args := slices.Concat(words, []string{"--job", s.job, "--bootstrap-servers", s.k.Bootstrap, "--topic", s.topic, "--checkpoint-interval", "200"}, flags)
	return harness.StartProgram(s.t, path, args, s.c.Addresses(), append(chaos.Patient(), s.env...)...)
}

// finishes waits until an operator has ended with its job.
func (s *scene) finishes(o *harness.Operator) {
	s.t.Helper()
	if status := o.WaitExit(s.t); status != 0 {
		s.t.Fatalf("the operator ended with status %d, and its job was to finish", status)
	}
}

// bounded runs a job to the end of the topic, and compares what it has printed, in any order.
func (s *scene) bounded(flags []string, want ...string) {
	s.t.Helper()
	o := s.start(s.own, append(flags, "--bounded")...)
	s.finishes(o)
	if got := slices.Sorted(slices.Values(lines(o))); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Errorf("the operator printed %q, want %q", got, want)
	}
}

// lines returns what an operator has printed.
func lines(o *harness.Operator) []string {
	all := strings.Split(o.Output(), "\n")
	return all[:len(all)-1]
}

// waitLines waits until an operator has printed this, and nothing else.
func (s *scene) waitLines(o *harness.Operator, want ...string) {
	s.t.Helper()
	harness.Until(s.t, fmt.Sprintf("the lines %q", want), func() error {
		if got := lines(o); !slices.Equal(got, want) {
			return fmt.Errorf("there are %q", got)
		}
		return nil
	})
}

// waitLine waits until an operator has printed this among others.
func (s *scene) waitLine(o *harness.Operator, line string) {
	s.t.Helper()
	harness.Until(s.t, line, func() error {
		if got := lines(o); !slices.Contains(got, line) {
			return fmt.Errorf("there are %q", got)
		}
		return nil
	})
}

// waitCheckpointOf waits for a completed checkpoint that comes after so many records.
func (s *scene) waitCheckpointOf(records int64) {
	s.t.Helper()
	s.c.WaitJob(s.job, "the submission", func(*holdfastv1.JobDescription) error { return nil })
	harness.Until(s.t, fmt.Sprintf("a checkpoint after %d records", records), func() error {
		for _, k := range s.c.Checkpoints(s.job).GetCheckpoints() {
			for _, a := range k.GetAcks() {
				if p := a.GetPositions(); k.GetStatus() == holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED && len(p) > 0 && p[0].GetNextOffset() >= records {
					return nil
				}
			}
		}
		return fmt.Errorf("there is none")
	})
}

// reads produces probes until one is printed: only then is it known where the operator begins.
func (s *scene) reads(o *harness.Operator) {
	s.t.Helper()
	harness.Until(s.t, "an operator that reads", func() error {
		if len(lines(o)) > 0 {
			return nil
		}
		s.produce("probe")
		return fmt.Errorf("it has printed nothing")
	})
}
