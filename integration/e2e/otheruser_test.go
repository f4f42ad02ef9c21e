//go:build full

package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// machine has a directory that every user can enter, with the programs of this build.
type machine struct {
	t   *testing.T
	dir string
}

// These users need no account. Neither is root, which every node admits.
const owner, stranger = 61001, 61002

func newMachine(t *testing.T) machine {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as two users")
	}
	dir, err := os.MkdirTemp("/tmp", "holdfast-users-")
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	runTool(t, nil, "cp", harness.Binary(t, "holdfast"), harness.Binary(t, "holdfastd"), dir)
	runTool(t, nil, "chmod", "-R", "a+rX", dir)
	require.NoError(t, os.Chown(dir, owner, owner))
	return machine{t, dir}
}

// as prepares a command of a user. Both users are in one group, as on macOS.
func (m machine) as(user uint32, command ...string) *exec.Cmd {
	cmd := exec.Command("env", command...)
	cmd.Dir, cmd.Env = m.dir, []string{"PATH=" + m.dir + ":/usr/bin:/bin", "HOME=" + m.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: owner}}
	return cmd
}

func (m machine) output(user uint32, command ...string) string {
	out, _ := m.as(user, command...).CombinedOutput() // the callers look at the text
	return string(out)
}

// expectClosed calls each port of the node in dataDir as both users, and looks for files of the cluster that the stranger can read.
func (m machine) expectClosed(dataDir string) {
	const refusal = "serves only the user who started it"
	t := m.t
	var node map[string]any
	require.NoError(t, json.Unmarshal([]byte(readText(t, dataDir, "daemon.json")), &node))
	for port, path := range map[string]string{"client": "/", "peer": "/", "metrics": "/metrics", "rest": "/api/v1/jobs", "console": "/"} {
		curl := []string{"curl", "-sSL", "--noproxy", "*", "--max-time", "30", "-w", "status %{http_code}", "http://" + node[port+"_address"].(string) + path}
		if got := m.output(stranger, curl...); !strings.Contains(got, refusal) || !strings.HasSuffix(got, "status 403") {
			t.Errorf("the %s port answers another user with %.300q, want a refusal", port, got)
		}
		isHTTP := port != "client" && port != "peer"
		if got := m.output(owner, curl...); strings.Contains(got, refusal) || isHTTP && !strings.HasSuffix(got, "status 200") {
			t.Errorf("the %s port answers its owner with %.300q", port, got)
		}
	}
	list := []string{"holdfast", "list", "--address", node["client_address"].(string)}
	if got := m.output(stranger, list...); !strings.Contains(got, refusal) {
		t.Errorf("another user lists the jobs: got %q, want a refusal", got)
	}
	if got, err := m.as(owner, list...).CombinedOutput(); err != nil {
		t.Errorf("the owner cannot list the jobs: %v\n%s", err, got)
	}
	readable := m.output(stranger, "sh", "-c", `find "$0" -mindepth 2 -readable 2>/dev/null`, filepath.Dir(dataDir))
	if readable != "" {
		t.Errorf("another user can read:\n%s", readable)
	}
}

func TestOtherUser_IsRefusedByALocalCluster(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	dir := filepath.Join(m.dir, "cluster")
	harness.Guard(t, filepath.Join(dir, "cluster.json"), dir)
	t.Cleanup(func() { m.output(owner, "holdfast", "cluster", "stop", "--hard", "--dir", dir) })
	m.output(owner, "mkdir", "-p", "cluster/logs", "cluster/checkpoints", "cluster/savepoints") // open, as earlier releases left them
	if out, err := m.as(owner, "holdfast", "cluster", "start", "--dir", dir).CombinedOutput(); err != nil {
		t.Fatalf("the cluster does not start: %v\n%s", err, out)
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		m.expectClosed(filepath.Join(dir, node))
	}
}

func TestOtherUser_IsRefusedByAPrivateNode(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	run := m.as(owner, "holdfast", "run", "--local", "--", "sh", "-c", "touch started; exec sleep 600")
	require.NoError(t, run.Start())
	t.Cleanup(func() {
		_ = run.Process.Kill() // its node and its program die with it
		_ = run.Wait()
	})
	harness.Until(t, "the program to start", func() error {
		_, err := os.Stat(filepath.Join(m.dir, "started"))
		return err
	})
	m.expectClosed(filepath.Join(m.dir, ".holdfast", "local", "n1"))
}
