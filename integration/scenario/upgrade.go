package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The cluster versions of this build and of harness.NextBuild, and the field by
// which the latter tells how many leaderships its new command has recorded
// (integration/planted/next-release.patch).
const (
	thisVersion, nextVersion  = coordinator.MaxVersion, coordinator.MaxVersion + 1
	leadershipsRecorded       = 1000
	statusRefused, statusHalt = 1, 70
)

var refusedOldBuild = fmt.Sprintf("the cluster is at version %d, this build supports versions %d to %d: start the node with a newer build",
	nextVersion, coordinator.MinVersion, thisVersion)

// RollingUpgrade upgrades every node to the next build in order, under load
// (invariant 7): as long as one node is old, the cluster version stays, nobody
// uses the new command and nobody halts; then the version is raised, the new
// command is used and in snapshots, and every copy is the same. So it is with the new
// kind of state, whichever node a job is submitted to. Operators notice nothing.
func RollingUpgrade(t *testing.T, c *harness.Cluster) {
	next := harness.Binary(t, harness.NextBuild)
	blameHalts(t, c)
	waitVersion(c, thisVersion)
	l := startRollingLoad(t, c)
	for i := range c.Size() {
		submitEverywhere(t, c, i, refusedKind)
		for n := range c.Size() {
			if d := describeCluster(c, n); d.ClusterVersion != thisVersion || recorded(d) != 0 {
				t.Fatalf("with %d new nodes %s is at version %d with %d leaderships recorded", i, c.Node(n).Name, d.ClusterVersion, recorded(d))
			}
		}
		l.roll(i, func() { c.UseBuild(i, next) })
		newNodeLeads(l, i)
		c.VerifyReplicas()
	}
	waitVersion(c, nextVersion)
	submitEverywhere(t, c, c.Size(), nil)
	c.VerifyReplicas()
	before := waitRecorded(c, 1)
	// Another leader records its leadership, too.
	old := c.Leader()
	l.roll(old.Index, func() {})
	after := waitRecorded(c, before+1)
	waitSnapshots(c, describeCluster(c, 0).GetAppliedIndex())
	t.Logf("the version was raised to %d when all nodes were new; leaderships recorded: %d, %d after another one", nextVersion, before, after)
	l.check()
	// What the new command did is in every log and snapshot.
	c.KillAll()
	c.StartAll()
	waitVersion(c, nextVersion)
	waitRecorded(c, after)
	c.VerifyReplicas()
}

// nextKind is the kind of state that only the next build knows.
const nextKind holdfastv1.StateKind = 7

// refusedKind is how a job with it is refused while the cluster has an old node.
var refusedKind = &failure{reason: "INVALID_JOB_SPEC", outcome: "final"}

// submitEverywhere submits a job to each node, and one with the next kind of state, which is taken unless it is to be
// refused.
func submitEverywhere(t *testing.T, c *harness.Cluster, round int, refused *failure) {
	t.Helper()
	for i := range c.Size() {
		for _, kind := range []holdfastv1.StateKind{holdfastv1.StateKind_STATE_KIND_MAP, nextKind} {
			spec := harness.FlusherConfig{Job: fmt.Sprintf("kind-%d-round-%d-node-%d", kind, round, i)}.Spec()
			d := spec.Operators[1].States[0]
			d.Kind = kind
			if kind == holdfastv1.StateKind_STATE_KIND_MAP {
				d.MapKeyType = "string"
			}
			err := submitOn(c, i, spec)
			switch {
			case kind == nextKind && refused != nil:
				expectFailure(t, spec.Name+" while nodes are old", err, *refused)
			case err != nil:
				t.Errorf("%s was refused by %s: %v", spec.Name, c.Node(i).Name, err)
			}
		}
	}
}

// submitExchange submits a job whose records move between subtasks to each node. Until all are new it is refused, and a new one
// says what it waits for.
func submitExchange(t *testing.T, c *harness.Cluster, upgraded int) {
	t.Helper()
	for i := range c.Size() {
		job := fmt.Sprintf("exchange-%d-%d", upgraded, i)
		err := submitOn(c, i, harness.ShufflerConfig{Job: job}.Spec())
		if upgraded == c.Size() {
			if err != nil {
				t.Errorf("%s was refused by %s: %v", job, c.Node(i).Name, err)
			}
			continue
		}
		expectFailure(t, job+" while nodes are old", err, *refusedKind)
		if said := harness.FailureOf(err).Message; i < upgraded && !strings.Contains(said, "until all of its nodes are upgraded") {
			t.Errorf("%s refuses %s with %q", c.Node(i).Name, job, said)
		} else {
			t.Logf("%s refuses %s: %s", c.Node(i).Name, job, said)
		}
	}
}

func submitOn(c *harness.Cluster, i int, spec *holdfastv1.JobSpec) error {
	return c.On(i, func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewJobServiceClient(conn).Submit(ctx, &holdfastv1.SubmitRequest{Spec: spec})
		return err
	})
}

// UpgradeFromRelease upgrades a cluster of the first release to this build, node by node and under load: whichever
// node takes a job, and at each step, the replicas are equal.
func UpgradeFromRelease(t *testing.T, c *harness.Cluster) {
	this := harness.Binary(t, "holdfastd")
	blameHalts(t, c)
	l := startRollingLoad(t, c)
	for i := range c.Size() {
		submitEverywhere(t, c, i, refusedKind)
		submitExchange(t, c, i)
		c.VerifyReplicas()
		l.roll(i, func() { c.UseBuild(i, this) })
		newNodeLeads(l, i)
		c.VerifyReplicas()
	}
	waitVersion(c, thisVersion)
	submitEverywhere(t, c, c.Size(), refusedKind)
	submitExchange(t, c, c.Size())
	l.check()
	c.KillAll()
	c.StartAll()
	c.VerifyReplicas()
}

// Downgrade takes one node back while it is allowed, and tries it when it no
// longer is: the old build refuses to start, whether or not it has been told of
// the raise, and the new one goes on from the same data.
func Downgrade(t *testing.T, c *harness.Cluster) {
	this, next := harness.Binary(t, "holdfastd"), harness.Binary(t, harness.NextBuild)
	l := startRollingLoad(t, c)
	l.roll(0, func() { c.UseBuild(0, next) })
	waitSupports(c, 0, nextVersion)
	l.roll(0, func() { c.UseBuild(0, this) })
	waitSupports(c, 0, thisVersion)
	c.VerifyReplicas()
	t.Log("before the raise a node went back")

	// Node 0 is away when the version is raised, and has said that it supports it.
	l.roll(0, func() { c.UseBuild(0, next) })
	waitSupports(c, 0, nextVersion)
	l.roll(1, func() { c.UseBuild(1, next) })
	waitSupports(c, 1, nextVersion)
	c.Stop(2)
	c.UseBuild(2, next)
	c.Kill(0)
	c.Start(2)
	waitVersion(c, nextVersion)
	c.UseBuild(0, this)
	refusedStart(t, c, 0, statusHalt)
	c.UseBuild(0, next)
	c.Start(0)
	c.WaitCaughtUp(0)

	// Now it is told, too.
	for i := range c.Size() {
		l.pass()
		c.Stop(i)
		c.UseBuild(i, this)
		refusedStart(t, c, i, statusRefused)
		l.pass()
		c.UseBuild(i, next)
		c.Start(i)
		c.WaitCaughtUp(i)
	}
	l.check()
}

// OldNodeJoins tries to add a node of the old build to a cluster that was raised:
// whoever adds it is told both versions and the remedy. With the new build it is
// added.
func OldNodeJoins(t *testing.T, c *harness.Cluster) {
	next := harness.Binary(t, harness.NextBuild)
	f := harness.StartFlusher(c, harness.FlusherConfig{Job: "with-checkpoints", CheckpointMs: 100, Pause: traffic})
	for i := range c.Size() {
		f.WaitAcked(20)
		c.Stop(i)
		c.UseBuild(i, next)
		c.Start(i)
		c.WaitCaughtUp(i)
	}
	waitVersion(c, nextVersion)
	joiner := c.Joining()
	err := c.AddNode(c.Leader().Index, joiner)
	expectFailure(t, "adding an old node", err, failure{reason: "NODE_NOT_ADDABLE", outcome: "not_applied"})
	if said := harness.FailureOf(err).Message; !strings.Contains(said, refusedOldBuild) {
		t.Errorf("adding an old node fails with %q, want %q", said, refusedOldBuild)
	} else {
		t.Logf("adding an old node fails with: %s", said)
	}
	c.Stop(joiner)
	c.UseBuild(joiner, next)
	c.Start(joiner)
	c.Until("the new build to be added", func() error { return c.AddNode(c.Leader().Index, joiner) })
	c.WaitMembers(c.Size())
	checkFlusher(t, f)
	c.VerifyReplicas()
}

// refusedStart starts a node that must refuse, with the status given and a text
// that names both versions and the remedy.
func refusedStart(t *testing.T, c *harness.Cluster, i, want int) {
	t.Helper()
	c.Start(i)
	status, said := c.WaitRefused(i)
	if status != want || !strings.Contains(said, refusedOldBuild) {
		t.Errorf("the old build of %s ended with status %d, want %d with %q:\n%s", c.Node(i).Name, status, want, refusedOldBuild, said)
		return
	}
	t.Logf("after the raise the old build of %s ended with status %d: %s", c.Node(i).Name, status, refusedOldBuild)
}

// newNodeLeads hands leadership to a node that is new: what it proposes is what
// could halt the old ones.
func newNodeLeads(l *rollingLoad, i int) {
	l.c.Until("the new node "+l.c.Node(i).Name+" to lead", func() error {
		if l.c.Leader().Index == i {
			return nil
		}
		if err := l.c.Transfer(l.c.RunningNodes()[0], i); err != nil {
			return err
		}
		return errorf("another one leads")
	})
	l.pass()
}

// blameHalts says which invariant is broken if nodes halted and the test failed.
func blameHalts(t *testing.T, c *harness.Cluster) {
	t.Cleanup(func() {
		for _, i := range c.RunningNodes() {
			if status, ended := c.Ended(i); t.Failed() && ended {
				t.Errorf("invariant 7: a rolling upgrade halts nobody, but %s ended with status %d", c.Node(i).Name, status)
			}
		}
	})
}

// waitSnapshots waits until every node has taken a snapshot after an index.
func waitSnapshots(c *harness.Cluster, index uint64) {
	for _, i := range c.RunningNodes() {
		c.Until("a snapshot of "+c.Node(i).Name, func() error {
			if got := describeCluster(c, i).GetSnapshotIndex(); got <= index {
				return errorf("its newest is of %d, not after %d", got, index)
			}
			return nil
		})
	}
}

func describeCluster(c *harness.Cluster, i int) *holdfastv1.ClusterServiceDescribeResponse {
	var d *holdfastv1.ClusterServiceDescribeResponse
	_ = c.On(i, func(ctx context.Context, conn *grpc.ClientConn) (err error) {
		d, err = holdfastv1.NewClusterServiceClient(conn).Describe(ctx, &holdfastv1.ClusterServiceDescribeRequest{})
		return err
	}) // a node without an answer shows no version
	return d
}

// recorded returns how many leaderships the new command has recorded; an old build
// says nothing of it.
func recorded(d *holdfastv1.ClusterServiceDescribeResponse) uint64 {
	b := d.ProtoReflect().GetUnknown()
	number, _, n := protowire.ConsumeTag(b)
	if n < 0 || number != leadershipsRecorded {
		return 0
	}
	v, _ := protowire.ConsumeVarint(b[n:])
	return v
}

// waitVersion waits until every running node has applied a cluster version.
func waitVersion(c *harness.Cluster, want uint32) {
	for _, i := range c.RunningNodes() {
		c.Until("the cluster version of "+c.Node(i).Name, func() error {
			if got := describeCluster(c, i).GetClusterVersion(); got != want {
				return errorf("it is %d, not %d", got, want)
			}
			return nil
		})
	}
}

// waitSupports waits until every running node knows up to which version a node
// supports.
func waitSupports(c *harness.Cluster, node int, want uint32) {
	for _, i := range c.RunningNodes() {
		c.Until("the registration of "+c.Node(node).Name+" on "+c.Node(i).Name, func() error {
			for _, m := range describeCluster(c, i).GetMembers() {
				if m.Name == c.Node(node).Name && m.MaxClusterVersion == want {
					return nil
				}
			}
			return errorf("it does not support up to %d", want)
		})
	}
}

// waitRecorded waits until every running node has applied the recording of at
// least so many leaderships, and all the same number.
func waitRecorded(c *harness.Cluster, least uint64) (same uint64) {
	c.Until("leaderships to be recorded", func() error {
		same = 0
		for _, i := range c.RunningNodes() {
			got := recorded(describeCluster(c, i))
			if got < least || same != 0 && got != same {
				return errorf("%s has %d, another one %d; want %d", c.Node(i).Name, got, same, least)
			}
			same = got
		}
		return nil
	})
	return same
}
