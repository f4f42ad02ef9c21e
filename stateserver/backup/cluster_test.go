package backup_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

// every returns a cluster that keeps two backups.
func every(t *testing.T, interval time.Duration, size int, prepare func(dir string)) *harness.Cluster {
	return harness.InProcess(t, harness.Options{Size: size, Tune: func(_ harness.Node, cfg *daemon.Config) {
		cfg.Backup.Directory, cfg.Backup.Interval, cfg.Backup.Retained = cfg.AllowedRoots[0]+"/backups", interval, 2
		prepare(harness.LocalDir(cfg.Backup.Directory))
	}})
}

func waitFor(c *harness.Cluster, what string, ok func(*holdfastv1.ListBackupsResponse) bool) (list *holdfastv1.ListBackupsResponse) {
	c.Until(what, func() error {
		err := c.Anywhere("ListBackups", func(ctx context.Context, conn *grpc.ClientConn) (err error) {
			list, err = holdfastv1.NewClusterServiceClient(conn).ListBackups(ctx, &holdfastv1.ListBackupsRequest{})
			return err
		})
		if err == nil && !ok(list) {
			return fmt.Errorf("%v", list)
		}
		return err
	})
	return list
}

// since is met by a backup with all its savepoints that began after the call.
func since() func(*holdfastv1.ListBackupsResponse) bool {
	now := time.Now().UnixMilli()
	return func(l *holdfastv1.ListBackupsResponse) bool {
		return len(l.Backups) > 0 && l.Backups[0].TimeMs > now && len(l.Backups[0].Savepoints) == 1 && l.Backups[0].Savepoints[0].Path != ""
	}
}

// TestBackup_IsRestored loses a leader, and then every disk and every checkpoint. A new cluster gets from the scheduled backup
// alone what clients had been acknowledged: state in the log from its snapshot, state on hosts from its savepoint.
func TestBackup_IsRestored(t *testing.T) {
	t.Parallel()
	c := every(t, time.Second, 3, func(string) {})
	onHosts := harness.FlusherConfig{Job: "on hosts", StateBackend: "filesystem", Directory: c.CheckpointDir("jobs"), CheckpointMs: 200, Retained: 1, InlineThreshold: 1, Pause: 20 * time.Millisecond}
	inLog, files := harness.StartFlusher(c, harness.FlusherConfig{Job: "in the log", Pause: 20 * time.Millisecond}), harness.StartFlusher(c, onHosts)
	inLog.WaitAcked(20)
	files.WaitAcked(20)
	first := waitFor(c, "a backup under load", since()).Backups[0]

	old := c.Leader()
	c.Kill(old.Index)
	c.WaitForNewLeader(old)
	c.Start(old.Index)
	waitFor(c, "a backup of the next leader", since())
	files.WaitAcked(files.Stats().Acked + 20)
	inLog.Quiesce()
	files.Quiesce()
	want := map[string]map[string]int64{"in the log": inLog.Sums(0), "on hosts": files.Sums(0)}
	waitFor(c, "a backup of the last state", since())
	c.Until("the first backup is deleted", func() error {
		if _, err := os.Stat(filepath.Dir(harness.LocalDir(first.Path))); !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("%s: %w", first.Path, err)
		}
		return nil
	})
	c.KillAll()
	inLog.Close()
	files.Close()

	// As a person finds it who has only the directory.
	manifests, err := filepath.Glob(filepath.Join(filepath.Dir(filepath.Dir(harness.LocalDir(first.Path))), "backup-*", "backup.json"))
	if err != nil || len(manifests) < 2 || len(manifests) > 3 {
		t.Fatalf("two backups are retained, and there are %q (%v)", manifests, err)
	}
	newest := filepath.Dir(manifests[len(manifests)-1])
	snapshot, err := os.ReadFile(filepath.Join(newest, "cluster.snap"))
	savepoints, _ := filepath.Glob(filepath.Join(newest, "savepoint-*"))
	if err := errors.Join(err, os.RemoveAll(harness.LocalDir(onHosts.Directory))); err != nil || len(savepoints) != 1 {
		t.Fatalf("%v, savepoints %q", err, savepoints)
	}
	for i := range c.Size() {
		require.NoError(t, os.RemoveAll(c.Node(i).DataDir))
		if _, err := raftstore.Refound(bytes.NewReader(snapshot), c.Node(i).DataDir); err != nil {
			t.Fatal(err)
		}
	}
	c.StartAll()
	require.NoError(t, c.Cancel("on hosts"))
	onHosts.Job, onHosts.Restore = "on hosts again", &holdfastv1.RestoreFrom{Path: "file://" + savepoints[0]}
	again := harness.StartFlusher(c, onHosts)
	again.WaitAcked(20)
	again.Quiesce()
	again.Check()
	saved, err := c.SnapshotCounts(0, onHosts.Restore.Path, harness.FlusherOperator, harness.FlusherState)
	if d := harness.Difference(saved, want["on hosts"]); err != nil || d != "" || len(saved) == 0 {
		t.Errorf("the savepoint has %d keys: %s (%v)", len(saved), d, err)
	}
	restored := c.Counts(harness.StateRef{Job: "in the log", Operator: harness.FlusherOperator, State: harness.FlusherState})
	if d := harness.Difference(restored, want["in the log"]); d != "" || len(restored) == 0 {
		t.Errorf("the restored state has %d keys: %s", len(restored), d)
	}
	waitFor(c, "two backups of the new cluster", func(l *holdfastv1.ListBackupsResponse) bool { return len(l.Backups) >= 2 })
	if _, err := os.Stat(manifests[0]); err != nil {
		t.Errorf("the new cluster has deleted a backup of the lost one: %v", err)
	}
}

func TestSchedule_SaysWhyItIsNotMet(t *testing.T) {
	t.Parallel()
	var obstacle string
	c := every(t, time.Second, 1, func(dir string) {
		obstacle = dir
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(dir), 0o755), os.WriteFile(dir, nil, 0o644)))
	})
	problem := func(text string) {
		waitFor(c, text, func(l *holdfastv1.ListBackupsResponse) bool { return strings.Contains(l.Problem, text) })
	}
	problem("no backup can be written into file://" + obstacle)
	harness.StartFlusher(c, harness.FlusherConfig{Job: "goes on", Pause: 20 * time.Millisecond}).WaitAcked(5)
	require.NoError(t, os.Remove(obstacle))
	waitFor(c, "a backup", func(l *holdfastv1.ListBackupsResponse) bool { return len(l.Backups) > 0 && l.Problem == "" })

	harness.StartFlusher(c, harness.FlusherConfig{Job: "stuck", StateBackend: "filesystem", CheckpointMs: 3_600_000, TimeoutMs: 1500, Dumb: true, Pause: 20 * time.Millisecond}).WaitAcked(1)
	problem("longer than backup.interval of 1 s")
	problem(`lacks 1 of 1 savepoints; the savepoint of job "stuck"`)
	if d := c.MustDescribe("stuck"); d.Summary.Restarts != 0 {
		t.Errorf("the failed savepoint has restarted its job: %v", d.Summary)
	}
}

func TestSchedule_IsNotBegunAgainByAnotherLeadership(t *testing.T) {
	t.Parallel()
	const century = 100 * 365 * 24 * time.Hour
	c := every(t, century, 1, func(string) {})
	settled := func(l *holdfastv1.ListBackupsResponse) bool { return l.NextMs == century.Milliseconds() }
	waitFor(c, "the first backup", settled)
	c.Restart(0)
	if l := waitFor(c, "the schedule", settled); len(l.Backups) != 1 {
		t.Errorf("%v", l)
	}
}
