package runner_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/require"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// failing returns a program whose function fails on every record, and which names a topic for its dead letters.
func failing(t *testing.T, b *broker, source string) *program {
	plan := `job_name: "failing" steps { uid: "source" kafka_source { topics: "in" BROKER ` + source + ` } }
		steps { uid: "parse" inputs { step: 0 } function {} }`
	return newProgram(t, b.plan(plan), functions{"parse": func(*record) error { return errBad }}).
		set(interval, "20 ms", "execution.record-errors.action", "dead-letter", "execution.record-errors.dead-letter-topic", "letters")
}

func letterSink(job *holdfastv1.JobDescription) *holdfastv1.SinkSpec {
	operators := job.GetSpec().GetOperators()
	return operators[len(operators)-1].GetSink()
}

func TestLetters_OfAnExactlyOnceJobGoToATopicThatTheBrokersCreate(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in"}, kfake.AllowAutoTopicCreation())
	b.write(&kgo.Record{Topic: "in", Value: []byte("bad")})
	failing(t, b, "BOUNDED").set("pipeline.exactly-once", "true").finish(c)
	same(t, values(b.read("letters", 1)), "bad")
	if got := letterSink(c.MustDescribe("failing")).GetDeliveryGuarantee(); got != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
		t.Errorf("the dead letters have %s, want exactly-once", got)
	}
}

func TestLetters_ReferToTheSecretOfTheirSource(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "kafka"), []byte("swordfish"), 0o600))
	c := cluster(t, 1, func(cfg *daemon.Config) { cfg.SecretsDir = dir })
	b := newBroker(t, []string{"in", "letters"}, kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "swordfish"))
	run := func(password string) *program {
		login := property("security.protocol", "SASL_PLAINTEXT") + property("sasl.mechanism", "PLAIN") + property("sasl.username", "shop")
		return failing(t, b, "BOUNDED "+login+property("sasl.password", password)).set("pipeline.exactly-once", "true")
	}
	run("${file:kafka}").finish(c)
	if spec := c.MustDescribe("failing").String(); strings.Contains(spec, "swordfish") || !strings.Contains(spec, "${file:kafka}") {
		t.Errorf("the job is %s, want only a reference to the secret", spec)
	}
}

// The nodes of release 0.6.0 wrote the letters of an exactly-once job at least once, as they are here with the setting false.
func TestLetters_KeepTheirGuaranteeUntilTheNextRelease(t *testing.T) {
	t.Parallel()
	c, b := cluster(t, 1), newBroker(t, []string{"in", "letters"})
	const start = `start { mode: "earliest-offset" } properties { key: "auto.offset.reset" value: "earliest" }`
	failing(t, b, start).set("pipeline.exactly-once", "false").start(c.Addresses()...)
	first := c.WaitStatus("failing", holdfastv1.JobStatus_JOB_STATUS_RUNNING).GetSummary().GetJobId()
	joining := failing(t, b, start).set("pipeline.exactly-once", "true")
	joining.start(c.Addresses()...)
	c.Until("the unchanged program to join", func() (err error) {
		joining.with(func() {
			if log := strings.Join(joining.logs, "\n"); !strings.Contains(log, "joined") {
				err = errors.New(log)
			}
		})
		return err
	})
	next := failing(t, b, start).set("pipeline.exactly-once", "true")
	next.plan.Release = "two"
	next.start(c.Addresses()...)
	c.WaitJob("failing", "the next release to write exactly once", func(job *holdfastv1.JobDescription) error {
		if job.GetSummary().GetJobId() == first || letterSink(job).GetDeliveryGuarantee() != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			return errors.New(letterSink(job).String())
		}
		return nil
	})
}

// Rule S12.
func TestFailedRecords_AreUndoneInOperatorState(t *testing.T) {
	t.Parallel()
	pass := func(r *record) error {
		r.emit(0, nil, string(r.value))
		return nil
	}
	failOn := func(value string) func(*record) error {
		return func(r *record) error {
			if string(r.value) == value {
				return errBad
			}
			return pass(r)
		}
	}
	p := newProgram(t, `job_name: "undone" steps { uid: "source" given_source {} }
		steps { uid: "keep" inputs { step: 0 } function { operator_states { name: "seen" kind: STATE_KIND_OPERATOR_LIST type: "string" } } }
		steps { uid: "later" inputs { step: 1 } function {} }`, functions{"keep": failOn("b"), "later": failOn("d")})
	var seen []string
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if uid != "keep" {
			return nil
		}
		p.with(func() {
			seen = seen[:len(seen)-int(call.GetUndoneCalls())]
			if call.GetKind() == simplev1.CallKind_CALL_KIND_RECORDS {
				seen = append(seen, string(call.GetRecords().GetValues().GetData()))
			}
		})
		if call.GetKind() == simplev1.CallKind_CALL_KIND_SNAPSHOT {
			return []*simplev1.Answer{{Id: call.GetId(), OperatorStates: [][]byte{{}}}}
		}
		return nil
	}
	p.give(0, given{value: "a"}, given{value: "b"}, given{value: "c"}, given{value: "d"}, given{value: "e"})
	p.set("execution.record-errors.action", "skip").finish(cluster(t, 1))
	p.with(func() { same(t, seen, "a", "c", "e") })
}
