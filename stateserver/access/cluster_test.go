package access_test

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

const setRules = "AccessService.SetRules"

func change(revision uint64, force bool, grants ...*holdfastv1.Grant) *holdfastv1.SetRulesRequest {
	return &holdfastv1.SetRulesRequest{Rules: &holdfastv1.Rules{Revision: revision, Grants: grants}, Force: force}
}

func TestSetRules_LocksNobodyOutUnasked(t *testing.T) {
	t.Parallel()
	administrators := ""
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) { cfg.Access.Administrators = administrators })
	admin, lost := r.admin(), grant("who has left", access.Administer, "*")
	admin.refused(t, codes.InvalidArgument, "these rules leave", setRules, change(0, true, grant("client", access.Operate, "*")))
	admin.refused(t, codes.InvalidArgument, `do not give user "client" the role administer`, setRules, change(0, false, lost))
	admin.refused(t, codes.InvalidArgument, "for the whole cluster", setRules, change(0, false, grant("client", access.Administer, "orders")))
	r.allow()
	admin.refused(t, codes.InvalidArgument, "every client may do everything", setRules, change(1, false))
	for _, revision := range []uint64{0, 2} {
		admin.refused(t, codes.Aborted, "the cluster has revision 1", setRules, change(revision, true, lost))
	}
	admin.must(t, setRules, change(1, true, lost))
	admin.refused(t, codes.PermissionDenied, "needs the role administer", setRules, change(2, true))

	// The way back of docs/reference/security.md.
	administrators = "client"
	r.Restart(0)
	r.allow()
	administrators = ""
	r.Restart(0)
	if got := r.revision(r.admin()); got != 3 {
		t.Errorf("revision %d, want 3", got)
	}
}

func TestAdministrators_RestrictBeforeTheFirstRule(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ harness.Node, cfg *daemon.Config) { cfg.Access.Administrators = "client, group:ops" })
	r.byToken("alice").refused(t, codes.PermissionDenied, "needs the role look", "JobService.List", &holdfastv1.ListRequest{})
	r.byToken("bob", "ops").must(t, setRules, change(0, false, grant("alice", access.Look, "*")))
	r.byToken("alice").must(t, "JobService.List", &holdfastv1.ListRequest{})
}

// The leader knows the caller of a forwarded call: here it is stricter than the node that was called, and then the other way round.
func TestForwardedCall_HasItsCaller(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, func(n harness.Node, cfg *daemon.Config) {
		cfg.Access.Administrators = []string{"client", "", "client,carol"}[n.Index]
	})
	r.Until("n1 leads", func() error { return r.Transfer(0, 0) })
	user{conn: r.dial(1, "alice")}.refused(t, codes.PermissionDenied, `user "alice" needs the role look`, "JobService.List", &holdfastv1.ListRequest{})
	user{conn: r.dial(2, "carol")}.must(t, "JobService.List", &holdfastv1.ListRequest{})
}

func TestNode_KnowsTheRulesWithoutALeader(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	r.allow()
	r.Until("a snapshot with the rules", func() error {
		if files, err := filepath.Glob(filepath.Join(r.Node(0).DataDir, "snapshots", "*[0-9]", "state.bin")); len(files) == 0 {
			return fmt.Errorf("none: %w", err)
		}
		return nil
	})
	r.KillAll()
	r.Start(0)
	stale := &holdfastv1.SaveSnapshotRequest{Stale: true}
	user{conn: r.dial(0, "alice")}.refused(t, codes.PermissionDenied, "needs the role administer", "ClusterService.SaveSnapshot", stale)
	user{conn: r.dial(0, "client")}.must(t, "ClusterService.SaveSnapshot", stale)
}

// The survivor has restarted without a leader, so it may have the rules only in its log.
func TestRecoverCluster_FollowsTheRulesInTheLog(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3)
	r.Until("n1 leads", func() error { return r.Transfer(0, 0) })
	r.allow(grant("alice", access.Administer, "*"))
	r.allow()
	r.VerifyReplicas()
	r.KillAll()
	r.Start(0)
	look := &holdfastv1.RecoverClusterRequest{}
	user{conn: r.dial(0, "alice")}.refused(t, codes.PermissionDenied, "needs the role administer", "ClusterService.RecoverCluster", look)
	admin := user{conn: r.dial(0, "client")}
	admin.must(t, "ClusterService.RecoverCluster", look)
	admin.refused(t, codes.FailedPrecondition, "nothing was recovered", "ClusterService.RecoverCluster", &holdfastv1.RecoverClusterRequest{Confirmation: "yes"})
}

func TestNode_ThatWaitsToJoinReadsNoSavepoint(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	path := r.savepoint("payments")
	r.allow()
	user{conn: r.dial(r.Joining(), "alice")}.refused(t, codes.Unavailable, "waits to be added", "StateService.ReadSnapshot",
		&holdfastv1.ReadSnapshotRequest{Path: path, OperatorUid: "counter", StateName: "count"})
}

func TestTrialCluster_IsOpenUntilItsFirstRule(t *testing.T) {
	t.Parallel()
	if harness.AllTLS() {
		t.Skip("it is about a cluster without TLS")
	}
	socket := filepath.Join(t.TempDir(), "s")
	c := harness.InProcess(t, harness.Options{Size: 1, Tune: func(_ harness.Node, cfg *daemon.Config) { cfg.ListenSocket = socket }})
	c.MustSubmit(counter("orders"))
	anybody := user{conn: c.Conn(0), token: "another cluster"}
	if me := anybody.must(t, "AccessService.WhoAmI", &holdfastv1.WhoAmIRequest{}).(*holdfastv1.WhoAmIResponse); !me.Unrestricted || me.Source != "" {
		t.Errorf("%v", me)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	watch := anybody.open(ctx, t, "JobService.Watch", &holdfastv1.WatchRequest{Job: "orders"})
	_, err := watch()
	require.NoError(t, err)
	bySocket := grant(access.SocketUser, access.Administer, "*")
	anybody.refused(t, codes.InvalidArgument, "do not give an anonymous caller the role administer", setRules, change(0, false, bySocket))
	conn, err := harness.Dial("unix://" + socket)
	require.NoError(t, err)
	defer conn.Close()
	user{conn: conn}.must(t, setRules, change(0, false, bySocket))
	for err == nil {
		_, err = watch()
	}
	if status.Code(err) != codes.Unauthenticated {
		t.Errorf("the anonymous stream ended with %v", err)
	}
	anybody.refused(t, codes.Unauthenticated, "must know who calls", "JobService.List", &holdfastv1.ListRequest{})
}
