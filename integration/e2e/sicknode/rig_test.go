//go:build full

package sicknode

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// rig is a cluster whose nodes are prepared for one kind of fault.
type rig struct {
	t     testing.TB
	c     *harness.Cluster
	needs need
	// `disks` has the state directories or the data directories, if the fault needs them.
	disks []*harness.Disk
	// firstGroup is the group id of the first node, by which a packet filter tells the nodes apart.
	firstGroup int
	// `broker` is the shared Kafka, unless a test has set its own.
	broker *kafka.Cluster
	// `service` is the address of the job's broker or database.
	service string
	// The workloads that have a database, or a broker with logins, set these fields.
	database    *postgrestest.Server
	refuseLogin func(user string)
}

// rigs counts the rigs of this process, so that their groups and tables differ.
var rigs atomic.Int32

func newRig(t testing.TB, f fault) *rig {
	const mostNodes, mostRigs = 4, 250
	r := &rig{t: t, needs: f.needs, firstGroup: 1_000_000 + (os.Getpid()%1_000_000*mostRigs+int(rigs.Add(1))%mostRigs)*mostNodes}
	for i := 0; i < 3 && f.needs == ownDisks; i++ {
		r.disks = append(r.disks, harness.HangingDisk(t))
	}
	dataDirs := map[int]string{}
	for i := 0; i < 3 && f.needs == ownLogDisks; i++ {
		r.disks = append(r.disks, harness.HangingDisk(t))
		dataDirs[i] = r.disks[i].Dir()
	}
	var roots []string
	if f.needs == ownPaths {
		roots = []string{ownRoot}
	}
	shared := t.TempDir()
	r.c = harness.Processes(t, harness.Options{Proxied: f.needs == proxies, Files: true, DataDirs: dataDirs, Roots: roots, Launcher: func(n harness.Node) []string {
		writeSecret(t, n, "pg", postgrestest.Password)
		words := []string{"env", "HOLDFAST_SINK_SECRETS_DIRECTORY=" + secretsOf(n)}
		switch f.needs {
		case ownDisks:
			return append(words, "HOLDFAST_STATE_DIRECTORY="+r.disks[n.Index].Dir())
		case ownGroups:
			return append(words, "setpriv", "--pdeathsig", "keep", "--keep-groups", "--regid", fmt.Sprint(r.firstGroup+n.Index))
		case ownPaths:
			if err := os.Mkdir(homeOf(n), 0o700); err == nil { // the first start
				require.NoError(t, os.Symlink(shared, mountOf(n)))
			}
			return append(words, "env", "--chdir", homeOf(n), "HOLDFAST_STATE_DIRECTORY="+homeOf(n)+"/state", "HOLDFAST_EXECUTION_CHECKPOINTING_DIR="+ownRoot)
		case ownMounts:
			return append(words, "unshare", "--mount", "sh", "-c", `mount --bind "$0" "$0" && exec "$@"`, checkpoints(n))
		default:
			return words
		}
	}})
	return r
}

// directory returns the URL of the jobs' checkpoint directory.
func (r *rig) directory() string {
	if r.needs == ownPaths {
		return ownRoot
	}
	return r.c.CheckpointDir("job")
}

// ownRoot is one URL that leads each node to its own link, mountOf. Changing that link acts like a mount, and needs no root.
const ownRoot = "file:///proc/self/cwd/mount"

func homeOf(n harness.Node) string { return n.DataDir + "-home" }

func mountOf(n harness.Node) string { return filepath.Join(homeOf(n), "mount") }

// cover shows a node another directory at ownRoot, and returns the one that it had.
func (r *rig) cover(node int, dir string) (covered string) {
	link := mountOf(r.c.Node(node))
	covered, err := os.Readlink(link)
	require.NoError(r.t, errors.Join(err, os.Symlink(dir, link+".new"), os.Rename(link+".new", link)))
	return covered
}

// checkpoints returns the path of the directory that has the checkpoints of all jobs.
func checkpoints(n harness.Node) string { return filepath.Join(filepath.Dir(n.DataDir), "checkpoints") }

// filter applies a verdict of nft to the packets that a node sends to the ports of the given addresses, until the test ends.
func (r *rig) filter(node int, verdict string, addresses ...string) {
	table := fmt.Sprint("holdfast_test_", r.firstGroup)
	rules := fmt.Sprintf("add table inet %s\nadd chain inet %[1]s out {type filter hook output priority 0;}\n", table)
	for _, address := range addresses {
		port := address[strings.LastIndexByte(address, ':')+1:]
		rules += fmt.Sprintf("add rule inet %s out oif lo meta skgid %d tcp dport %s %s\n", table, r.firstGroup+node, port, verdict)
	}
	require.NoError(r.t, run("nft", rules))
	r.t.Cleanup(func() { require.NoError(r.t, run("nft", "delete table inet "+table)) })
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// others returns the voters other than the given node.
func others(node int) (out []int) {
	for i := range 3 {
		if i != node {
			out = append(out, i)
		}
	}
	return out
}

// lead makes a voter the leader.
func (r *rig) lead(node int) {
	r.c.Until(r.c.Node(node).Name+" to lead", func() error {
		if r.c.Leader().Index == node {
			return nil
		}
		return fmt.Errorf("another node leads; the transfer said: %w", r.c.Transfer(node, node))
	})
	r.c.WaitForAllToKnow()
}

// awaitFinding waits until `holdfast cluster status` has a finding of one of the given kinds that names a node.
func (r *rig) awaitFinding(node int, codes []string) {
	healthy := r.c.Addresses(others(node)...)[:2]
	cli := harness.NewCommandLine(r.t, append(r.c.ClientEnv(), "HOLDFAST_ADDRESS="+strings.Join(healthy, ",")))
	r.c.Until(fmt.Sprintf("a finding %s about %s", strings.Join(codes, " or "), r.c.Node(node).Name), func() error {
		out, errs, _ := cli.Run("cluster", "status")
		for line := range strings.Lines(out) {
			for _, code := range codes {
				if strings.Contains(line, " "+code+": ") && strings.Contains(line, " "+r.c.Node(node).Name) {
					r.t.Log(strings.TrimSpace(line))
					return nil
				}
			}
		}
		return fmt.Errorf("the status is:\n%s%s", out, errs)
	})
}
