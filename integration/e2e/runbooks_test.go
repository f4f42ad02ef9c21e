//go:build full

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// These tests follow the procedures that the manual marks as being for the reader's own machines. They take the commands from the pages.

func TestRunbook_Nodes(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	for _, n := range firstNodes {
		s.join(n)
	}
	book := s.open("guides/operations.md", "Operations")
	for _, command := range book.commands {
		book.run("", command)
	}

	book = s.open("guides/operations.md", "Add a node")
	book.run("", "holdfast certificate create")
	s.must("n4", "mkdir -p /etc/holdfast && cp "+s.path("n1", "etc")+"/* /etc/holdfast && cp n4.crt /etc/holdfast/node.crt && cp n4.key /etc/holdfast/node.key")
	s.configure("n4", s.path("n1"), s.path("n4"), hostOf("n1"), hostOf("n4"))
	s.nodes["n4"] = s.spawn("n4", "n4", book.take("holdfastd"))
	s.awaitWaiting("n4")
	book.run("", "holdfast cluster add")
	s.await("holdfast cluster status --check", 0, "n4 ")
	s.flows()

	s.open("guides/operations.md", "Remove a node").run("", "holdfast cluster remove")
	s.stop("n4")
	s.flows()

	// The node that is replaced has the first address, and restarts before anybody has removed it.
	book = s.open("guides/operations.md", "Replace a lost node")
	s.kill("n3")
	s.wipe("n3")
	s.start("n3")
	s.await("holdfast cluster status --check --address n3.example.com:7070,n1.example.com:7070,n2.example.com:7070 "+s.credentials(), 1, "leader n", "n3 has lost its data")
	s.flows()
	book.run("", "holdfast cluster remove")
	book.run("", "holdfast cluster add")
	s.awaitHealthy()
	s.flows()

	s.restartEach() // "Restart nodes"
}

// credentials returns the administrator's flags, for a command that names its addresses itself.
func (*site) credentials() string {
	return "--tls-ca-file prod/tls/ca.crt --tls-cert-file prod/tls/client.crt --tls-key-file prod/tls/client.key"
}

func (s *site) awaitWaiting(machine string) {
	s.t.Helper()
	s.await("holdfast cluster status --check --address "+machine+".example.com:7070 "+s.credentials(), 4, "no member answers")
}

func TestRunbook_RenewCertificates(t *testing.T) {
	t.Parallel()
	var book *runbook
	renew := func(s *site, flags string) {
		node, scp := book.take("holdfast certificate create n1"), book.take("scp")
		for _, n := range firstNodes {
			s.must("", strings.ReplaceAll(node, "n1", n)+flags)
			s.must(n, strings.ReplaceAll(scp, "n1", n))
		}
		s.must("", book.take("holdfast certificate create admin")+flags)
	}
	s := newSite(t, func(s *site) {
		book = s.open("guides/operations.md", "Renew certificates")
		renew(s, " --valid-for 20d")
	})
	s.await("holdfast cluster status --check", 0, "prod/tls/client.crt expires at")
	s.awaitLogged("n2", "a certificate must be renewed", s.path("n2", "etc", "node.crt")+" expires at")
	renew(s, "")
	s.await("holdfast cluster status --check", 0, "all is well")
	s.kill("n1") // so that the nodes need new connections
	s.start("n1")
	s.awaitHealthy()
	s.flows()
}

func (s *site) awaitLogged(name string, texts ...string) {
	s.t.Helper()
	harness.Until(s.t, fmt.Sprintf("%s to log %q", name, texts), func() error {
		if slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(s.log(name), text) }) {
			return errors.New("it has not")
		}
		return nil
	})
}

func TestRunbook_NobodyCanAdminister(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	book := s.open("reference/security.md", "If nobody can administer")
	s.must("", "holdfast certificate create ann --dir prod")
	asAnn := "holdfast rules list --address n2.example.com:7070 --tls-ca-file prod/tls/ca.crt --tls-cert-file ann.crt --tls-key-file ann.key"
	s.await(asAnn, 5, "PERMISSION_DENIED")
	s.must("n1", book.take("holdfast token create")+" >rescue.token")
	s.configure("n1", `"group:administrators"`, "rescue")
	s.stop("n1")
	s.start("n1")
	grant := strings.NewReplacer("NAME", "ann", "NODE", "n1.example.com:7070", "FILE", "rescue.token").Replace(book.take("holdfast rules grant"))
	s.await(grant+" --tls-ca-file prod/tls/ca.crt", 0)
	s.await(asAnn, 0)
}

func TestRunbook_LostMajority(t *testing.T) {
	t.Parallel()
	// The old nodes can reach the survivor, but find no notice in the storage.
	t.Run("Leader", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, nil)
		book := s.open("guides/operations.md", "Recover from a lost majority")
		command := book.take("holdfast cluster recover")
		s.await(command+" --yes", 5, "nothing was recovered", "3 of 3 voters")
		s.lead("n1")
		s.kill("n2")
		s.await(command+" --yes", 5, "nothing was recovered", "2 of 3 voters")
		s.flows()
		s.send()
		s.kill("n3")
		s.await("holdfast list --timeout 1s", 4, "NO_LEADER", command)
		s.atTerminal(command, "n", 5)
		s.await("holdfast cluster status --check", 4, "NO_QUORUM")
		s.atTerminal(command, "y", 0)
		s.flows()
		s.must("", "truncate -s 0 "+s.top+"/bucket/checkpoints/replaced/*")
		s.oldNodesStop()
		s.growBack(book)
	})
	// The survivor has applied nothing, because it has restarted without a leader. The old nodes cannot reach it.
	t.Run("RestartedFollower", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, nil)
		book := s.open("guides/operations.md", "Recover from a lost majority")
		command := book.take("holdfast cluster recover")
		s.lead("n2")
		s.kill("n3") // so that n1 has every committed entry
		s.flows()
		s.send()
		s.kill("n1", "n2")
		s.start("n1")
		s.await("holdfast cluster status --check", 4, "NO_QUORUM", command)
		s.await(command, 5, "No answer from: n2, n3", siteJob+" ", "checkpoint ", "nothing was changed")
		if out := s.must("", command+" --yes"); strings.Contains(out, "warning") {
			t.Errorf("the survivor is up to date, but the command warns:\n%s", out)
		}
		s.flows()
		require.NoError(t, s.nodes["n1"].Signal(syscall.SIGSTOP))
		s.oldNodesStop()
		require.NoError(t, s.nodes["n1"].Signal(syscall.SIGCONT))
		s.growBack(book)
	})
	t.Run("SurvivorIsBehind", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, nil)
		s.kill("n1")
		s.flows()
		s.flows()
		s.killAfterManifest("n2", "n3")
		s.start("n1")
		s.await("holdfast cluster recover", 5, "warning: n1 is behind", "/chk-")
		s.continueFromCopy(func() { s.must("", "holdfast cluster recover --yes") })
	})
}

// atTerminal runs a command at a terminal, answers its question, and checks its exit code.
func (s *site) atTerminal(command, answer string, code int) {
	s.t.Helper()
	keyboard, terminal, err := pty.Open()
	require.NoError(s.t, err)
	defer keyboard.Close()
	defer terminal.Close()
	_, err = keyboard.WriteString(answer + "\n")
	require.NoError(s.t, err)
	if out, got := s.try("", fmt.Sprintf("%s <%s 2>%[2]s", command, terminal.Name())); got != code || !strings.Contains(out, "cannot be undone") {
		s.t.Fatalf("%s, answered with %q: exit code %d, want %d\n%s", command, answer, got, code, out)
	}
}

// oldNodesStop starts the old majority on its data. It must stop without having served, and then refuse to start even if it is alone.
func (s *site) oldNodesStop() {
	s.t.Helper()
	const serves = "connect with HOLDFAST_ADDRESS"
	before := s.log("n2") + s.log("n3")
	s.send()
	s.start("n2", "n3")
	for _, n := range []string{"n2", "n3"} {
		s.awaitExit(n, s.nodes[n])
		s.awaitLogged(n, "`holdfast cluster recover` on n1 has replaced")
	}
	if strings.Count(s.log("n2")+s.log("n3"), serves) != strings.Count(before, serves) {
		s.t.Error("an old node has served before it stopped")
	}
	if out, code := s.try("n2", "holdfastd --config /etc/holdfast/holdfast.yaml"); code != 1 || !strings.Contains(out, "empty the directory") {
		s.t.Errorf("an old node starts again: exit code %d\n%s", code, out)
	}
}

// growBack adds n2 and n3 as new members, and shows that the cluster then survives the loss of the survivor.
func (s *site) growBack(book *runbook) {
	s.t.Helper()
	for _, n := range []string{"n2", "n3"} {
		s.wipe(n)
		s.join(n)
		s.start(n)
		s.awaitWaiting(n)
		book.run("", "holdfast cluster add "+n)
	}
	s.await("holdfast cluster verify", 0, "3 of 3 replicas")
	s.kill("n1")
	s.flows()
	s.start("n1") // with the initial-cluster of the lost cluster
	s.awaitHealthy()
}

func TestRunbook_Restore(t *testing.T) {
	t.Parallel()
	t.Run("WithoutDuplicates", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, nil)
		s.must("", "holdfast snapshot save cluster.snap")
		s.flows()
		s.flows()
		s.killAfterManifest(firstNodes...)
		s.continueFromCopy(s.restore)
	})
	t.Run("WithDuplicates", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, func(s *site) { s.env = append(s.env, "HOLDFAST_EXECUTION_CHECKPOINTING_NUM_RETAINED=1000") })
		s.must("", "holdfast snapshot save cluster.snap")
		s.flows()
		s.kill(firstNodes...)
		s.send() // its output waits behind the repeated output, and must not be lost with it
		s.restore()
		book := s.open("reference/storage.md", "After the restore of a cluster")
		book.take("holdfast cancel")
		book.take("holdfast run")
		s.await("holdfast describe JOB", 0, "holdfast sink resolve")
		book.run("", "holdfast sink resolve")
		if s.repeats() == 0 {
			t.Error("nothing was repeated, so the backup was not older than the output")
		}
	})
	t.Run("FromSavepoints", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, nil)
		backup := s.backUp()
		s.flows()
		s.kill(firstNodes...)
		s.must("", "cp "+backup+"/cluster.snap . && rm -r "+s.top+"/bucket/checkpoints/*")
		s.restore()
		savepoints, _ := filepath.Glob(backup + "/savepoint-*")
		if len(savepoints) != 1 {
			t.Fatalf("the backup has the savepoints %q, want one", savepoints)
		}
		book := s.open("guides/operations.md", "Restore")
		book.take("holdfast snapshot restore")
		book.take("systemctl start")
		s.await(book.take("holdfast cancel"), 0)
		s.awaitExit("the program", s.program)
		s.runProgram(regexp.MustCompile(`s3://\S+`).ReplaceAllString(book.take("holdfast run"), "file://"+savepoints[0]))
		s.repeats()
	})
}

// backUp follows "Back up", and returns the directory of the scheduled backup.
func (s *site) backUp() string {
	s.t.Helper()
	book := s.open("guides/operations.md", "Back up")
	for _, n := range firstNodes {
		s.configure(n, "\nname:", "\n"+s.here(n, book.blocks["yaml"])+"name:")
		s.stop(n)
		s.start(n)
		s.awaitHealthy()
	}
	s.await(book.take("holdfast snapshot list"), 0, "/backup-")
	book.run("", "holdfast snapshot save")
	book.run("", "holdfast snapshot inspect")
	found, _ := filepath.Glob(s.top + "/bucket/holdfast/backups/*/backup-*/backup.json")
	return filepath.Dir(found[len(found)-1])
}

// restore makes a new cluster from the file cluster.snap.
func (s *site) restore() {
	s.t.Helper()
	book := s.open("guides/operations.md", "Restore")
	for _, beginning := range []string{"systemctl start", "holdfast cancel", "holdfast run"} {
		book.take(beginning)
	}
	s.wipe(firstNodes...)
	for _, n := range firstNodes {
		book.run(n, "holdfast snapshot restore")
	}
	s.start(firstNodes...)
	s.awaitHealthy()
}

// newestManifest returns the directory of the job's newest checkpoint that has a manifest, relative to the checkpoint directory.
func (s *site) newestManifest() (dir string, id uint64) {
	root := s.top + "/bucket/checkpoints/"
	found, _ := filepath.Glob(root + "*/chk-*/_metadata")
	for _, path := range found {
		n, err := strconv.ParseUint(strings.TrimPrefix(filepath.Base(filepath.Dir(path)), "chk-"), 10, 64)
		if err == nil && n > id {
			dir, id = strings.TrimPrefix(filepath.Dir(path), root), n
		}
	}
	return dir, id
}

// killAfterManifest kills nodes once all published output is in a checkpoint with a manifest, as the manual requires for exact output.
func (s *site) killAfterManifest(machines ...string) {
	s.t.Helper()
	var taken struct {
		ID uint64 `json:"id"`
	}
	harness.NewCommandLine(s.t, s.env).JSON(&taken, "checkpoint", siteJob)
	harness.Until(s.t, "the manifest of a new checkpoint", func() error {
		if _, id := s.newestManifest(); taken.ID == 0 || id < taken.ID {
			return fmt.Errorf("the newest is that of %d, want %d", id, taken.ID)
		}
		return nil
	})
	s.kill(machines...)
}

// continueFromCopy follows the steps that avoid duplicates. `begin` starts the new cluster.
func (s *site) continueFromCopy(begin func()) {
	s.t.Helper()
	book := s.open("reference/storage.md", "After the restore of a cluster")
	root := s.top + "/bucket/checkpoints/"
	newest, _ := s.newestManifest()
	require.NoError(s.t, os.CopyFS(root+"copy/"+filepath.Dir(newest), os.DirFS(root+filepath.Dir(newest))))
	s.send()
	begin()
	book.run("", "holdfast cancel")
	s.awaitExit("the program", s.program)
	s.runProgram(strings.Replace(book.take("holdfast run"), "COPY/JOB_ID/chk-N", "file://"+root+"copy/"+newest, 1))
	s.flows()
}
