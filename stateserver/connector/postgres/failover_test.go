//go:build full

package postgres_test

import (
	"testing"

	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
)

// K10: the marker is replicated with the rows, so the sink continues on a promoted replica without a gap or a repetition.
func TestTarget_FailoverToAReplica(t *testing.T) {
	d := start(t)
	d.Query(t, "CREATE TABLE t (id int)")
	replica, sink := d.StartReplica(), d.sink("t")
	sink.Publish(t)
	sink.Write(t, `{"id":1}`)
	replica.AwaitReplayed(d.Server)
	d.Kill()
	waiting := sink.Complete(t, publishtest.Rows(`{"id":2}`))
	replica.Kill()
	replica.MoveTo(d.Address)
	sink.AwaitProblem(t, "read-only")
	replica.Promote()
	sink.AwaitPublished(t, waiting.ID)
	d.expect(t, "TABLE t", "1", "2")
}

// K10: a replica that was lagging lacks commits, which the sink names instead of writing past them.
func TestTarget_FailoverToALaggingReplica(t *testing.T) {
	d := start(t)
	d.Query(t, "CREATE TABLE t (id int)")
	replica, sink := d.StartReplica(), d.sink("t")
	sink.Publish(t)
	sink.Write(t, `{"id":1}`)
	replica.AwaitReplayed(d.Server)
	replica.Kill()
	sink.Write(t, `{"id":2}`)
	sink.Write(t, `{"id":3}`)
	d.Kill()
	replica.MoveTo(d.Address)
	replica.Promote()
	waiting := sink.Complete(t, publishtest.Rows(`{"id":4}`))
	sink.AwaitProblem(t, "missing the output of checkpoints 2 to 3")
	d.expect(t, "TABLE t", "1")
	sink.Resolve(false)
	sink.Publish(t)
	sink.AwaitPublished(t, waiting.ID)
	d.expect(t, "TABLE t", "1", "4")
}
