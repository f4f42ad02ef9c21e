package scenario

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// BadGraphs submits a job that cannot be, and one whose programs do not bring what its graph needs: both are told in one sentence.
func BadGraphs(t *testing.T, c *harness.Cluster) {
	cfg := harness.FlusherConfig{CheckpointMs: 3_600_000, Slots: 2, Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH}
	cycle := cfg
	cycle.Job = "cycle"
	spec := cycle.Spec()
	back := &holdfastv1.Operator{Uid: "back", Inputs: []*holdfastv1.OperatorInput{{OperatorUid: harness.FlusherOperator}}}
	spec.Operators[1].Inputs = append(spec.Operators[1].Inputs, &holdfastv1.OperatorInput{OperatorUid: back.Uid})
	spec.Operators = append(spec.Operators, back)
	_, err := c.Submit(spec, "")
	expectFailure(t, "a cycle", err, failure{reason: "INVALID_JOB_SPEC", outcome: "final", message: fmt.Sprintf(
		`operator %q reads from "back", which is not before it: list operators after their inputs; a job may not have a cycle`, harness.FlusherOperator)})

	j := newRawJob(t, c, c.Followers()[0], cfg)
	waits := func(want string) {
		t.Helper()
		c.WaitJob(j.id, "what it waits for", func(d *holdfastv1.JobDescription) error {
			if d.WaitsFor != want {
				return errorf("it waits for %q, want %q", d.WaitsFor, want)
			}
			return nil
		})
	}
	waits("no process of the program is connected; the job needs 4 streams")
	connect := func(operators ...string) {
		s, h := j.open(), j.hello()
		h.AcceptsEdges, h.OperatorUids = true, operators
		s.send(up(h))
		s.keepAlive()
	}
	operators := j.hello().OperatorUids
	connect(operators[0])
	connect(operators[0])
	waits(fmt.Sprintf("no process of the program has the operator %q", harness.FlusherOperator))
	connect(operators...)
	waits("the job needs 1 more streams, out of 4: start more processes of the program, or give each more slots")
	connect(operators...)
	waits("")
	mustCancel(t, c, j.id)
}
