//go:build full

package console

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestConsole_Actions does to jobs all that their buttons offer, and asks the cluster what came of it.
func TestConsole_Actions(t *testing.T) {
	r, b := startRig(t, harness.Options{}), startBrowser(t)
	var outage atomic.Bool
	r.run("words", r.words)
	r.run("fragile", func(env *holdfast.StreamExecutionEnvironment) {
		env.OnRecordError(holdfast.Skip())
		holdfast.FromSource(env, "ticks", datagen.NewSource(datagen.Options{RecordsPerSecond: 500}), func(holdfast.Record) (string, error) {
			if outage.Load() {
				return "", errors.New("the registry is away")
			}
			return "tick", nil
		}).PrintTo(io.Discard)
	})
	b.open(r.console(r.Followers()[0]) + "/jobs/words")

	b.click("Checkpoint", "Take the checkpoint")
	b.shows("The checkpoint is complete.", "manual")

	b.click("Savepoint")
	b.inspect("savepoint")
	b.do("fill", "Directory", "/"+markup)
	b.click("Take the savepoint")
	b.until(".notice.bad", "why the directory is refused", func(text string) bool { return strings.Contains(text, "allowed") })
	b.inspect("savepoint-refused")
	// The question outlives the leader under which it was asked.
	old := r.Leader()
	r.Kill(old.Index)
	r.WaitForNewLeader(old)
	r.WaitStatus("words", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	r.WaitCheckpoint("words", r.Completed("words"))
	b.do("fill", "Directory", r.CheckpointDir("mine"))
	b.click("Take the savepoint")
	b.shows("The savepoint is complete.")
	b.inspect("operation")
	if d, err := r.DescribeSnapshot(b.text(".facts code")); err != nil || d.GetJobName() != "words" {
		t.Errorf("the savepoint that the page names: %v, %v", d, err)
	}

	b.click("Rescale")
	b.inspect("rescale")
	b.do("fill", "Parallelism", "2")
	b.click("Rescale the job")
	b.shows("The new parallelism was accepted.", "× 2", "RUNNING", "Rescaled from 1 to 4 subtasks")
	r.WaitJob("words", "four subtasks", func(d *holdfastv1.JobDescription) error {
		if n := d.GetSummary().GetSubtasksRunning(); n != 4 {
			return fmt.Errorf("%d run", n)
		}
		return nil
	})

	b.click("Stop")
	b.inspect("stop")
	b.click("Stop the job")
	b.shows("The savepoint is complete.", "FINISHED")
	r.WaitStatus("words", holdfastv1.JobStatus_JOB_STATUS_FINISHED)

	b.click("Jobs", "fragile")
	outage.Store(true)
	b.shows("The job is suspended", "the registry is away")
	b.inspect("suspended")
	outage.Store(false)
	b.click("Resume")
	b.inspect("resume")
	b.click("Resume the job")
	r.WaitStatus("fragile", holdfastv1.JobStatus_JOB_STATUS_RUNNING)

	b.click("Cancel", "Go back")
	b.shows("RUNNING")
	b.click("Cancel")
	b.inspect("cancel")
	b.do("tabTo", "Cancel the job")
	b.do("press", "Enter")
	b.shows("The job was canceled.")
	r.WaitStatus("fragile", holdfastv1.JobStatus_JOB_STATUS_CANCELED)
}

// TestConsole_AnswersSinks leads output past a topic that is not there, and past a marker that is gone.
func TestConsole_AnswersSinks(t *testing.T) {
	r, b := startRig(t, harness.Options{}), startBrowser(t)
	kafka := kadm.NewClient(r.producer)
	published := func(topic string, least int64) {
		t.Helper()
		r.Until("output in "+topic, func() error {
			ends, err := kafka.ListCommittedOffsets(t.Context(), topic)
			var n int64
			ends.Each(func(o kadm.ListedOffset) { n += o.Offset })
			if s := r.MustDescribe("words").GetSinks()[0]; err == nil && (n < least || s.GetUnits() > 0 || s.GetProblem() != nil) {
				err = fmt.Errorf("the topic ends at %d; the sink: %v", n, s)
			}
			return err
		})
	}
	r.run("words", func(env *holdfast.StreamExecutionEnvironment) { r.write(r.read(env, "words"), "misspelt") })
	r.produce("words", "given up")
	b.open(r.console(0) + "/jobs/words/sinks")
	b.shows(`The topic "misspelt" does not exist`, "1 record")
	b.inspect("sink-stalled")
	b.click("Discard")
	b.inspect("discard")
	b.do("tick", "all that waits")
	b.click("Give it up")
	b.shows("The output was given up.", "0 records")
	r.produce("words", "a", "b", "c")
	b.shows("3 records")
	b.click("Redirect")
	b.inspect("redirect")
	b.do("fill", "Topic in place of misspelt", "other")
	b.click("Redirect the sink")
	b.shows("PUBLISHING")
	published("other", 3)

	// The marker expires while the cluster is down and output waits. If none waited, the sink would write it again by itself.
	allow := r.refuseTransactions()
	r.produce("words", "d", "e", "f", "g")
	b.until("tbody", "four records that wait", regexp.MustCompile(`\t4\t\d+ B`).MatchString) // their size depends on how they were batched
	s := r.MustDescribe("words").GetSinks()[0]
	r.KillAll()
	if _, err := kafka.DeleteGroup(t.Context(), s.GetId()); err != nil {
		t.Fatal(err)
	}
	allow()
	r.StartAll()
	b.open(r.console(0) + "/jobs/words")
	b.click("Show the sinks")
	b.shows("NEEDS A DECISION", "4 records")
	b.inspect("sink-asks")
	b.click("Decide")
	b.inspect("resolve")
	b.do("tick", "not in the target")
	b.click("Take this decision")
	b.shows("The decision was taken.", "PUBLISHING")
	published("other", 7)
}

// refuseTransactions makes the broker hang up on who begins one, until allow is called.
func (r *rig) refuseTransactions() (allow func()) {
	var allowed atomic.Bool
	r.broker.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		r.broker.KeepControl()
		transactional := false
		switch q := request.(type) {
		case *kmsg.InitProducerIDRequest:
			transactional = q.TransactionalID != nil
		case *kmsg.ProduceRequest:
			transactional = q.TransactionID != nil
		case *kmsg.AddPartitionsToTxnRequest, *kmsg.AddOffsetsToTxnRequest:
			transactional = true
		}
		if transactional && !allowed.Load() {
			return nil, errors.New("no transactions for the moment"), true
		}
		return nil, nil, false
	})
	return func() { allowed.Store(true) }
}
