//go:build full

package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// These tests check what "After a recovery" in docs/reference/cluster.md promises.

// addMachine adds a node on a new machine.
func (s *site) addMachine(n string) {
	s.t.Helper()
	s.must("", fmt.Sprintf("holdfast certificate create %s --node --host %[1]s.example.com --dir prod", n))
	s.must(n, fmt.Sprintf("mkdir -p /etc/holdfast && cp %s/* /etc/holdfast && cp %s.crt /etc/holdfast/node.crt && cp %[2]s.key /etc/holdfast/node.key", s.path("n1", "etc"), n))
	s.configure(n, s.path("n1"), s.path(n), hostOf("n1"), hostOf(n), "name: n1", "name: "+n)
	s.join(n)
	s.start(n)
	s.awaitWaiting(n)
	s.must("", "holdfast cluster add "+n+".example.com:7080")
}

// Two of five nodes survive. The one that the command asks first is behind.
func TestRunbook_SeveralSurvivors(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.addMachine("n4")
	s.addMachine("n5")
	s.lead("n2")
	s.flows()
	s.kill("n1")
	s.flows()
	s.flows()
	s.send()
	s.kill("n3", "n4", "n5")
	s.await("holdfast cluster status --check", 4, "NO_QUORUM")
	s.kill("n2") // a leader that has stepped down still sends its log to n1 once, when its pause between two tries ends
	s.start("n1", "n2")
	s.await("holdfast cluster status --check", 4, "NO_QUORUM", "2 of 5")
	s.await("holdfast cluster recover", 5, "No answer from: n3, n4, n5", "n2 will be the only member", "n1, n3, n4, n5 can return only")
	s.must("", "holdfast cluster recover --yes")
	s.awaitExit("the other survivor", s.nodes["n1"])
	s.flows()

	s.wipe("n1")
	s.join("n1")
	s.start("n1")
	s.awaitWaiting("n1")
	s.must("", "holdfast cluster add n1.example.com:7080")
	s.await("holdfast cluster verify", 0, "2 of 2 replicas")
	s.flows()
}

// The old majority returns, reaches neither the survivor nor the notice, and runs the same job with a program of its own.
func TestRunbook_IsolatedOldMajority(t *testing.T) {
	t.Parallel()
	s := newSite(t, func(s *site) { s.env = append(s.env, "HOLDFAST_EXECUTION_CHECKPOINTING_NUM_RETAINED=1000") })
	s.lead("n1")
	s.flows()
	s.kill("n2", "n3")
	s.await("holdfast cluster recover --yes", 0)
	s.flows()
	s.flows()

	notices := s.top + "/bucket/checkpoints/replaced/"
	s.await("truncate --no-create -s 0 "+notices+"* && ls "+notices+"*", 0)
	require.NoError(t, s.nodes["n1"].Signal(syscall.SIGSTOP))
	require.NoError(t, s.program.Signal(syscall.SIGTERM))
	s.start("n2", "n3")
	old := " --address n2.example.com:7070,n3.example.com:7070 " + s.credentials()
	s.await("holdfast cluster status"+old, 0, "leader n")
	s.runProgram("holdfast run" + old + " -- PROGRAM")
	s.send()
	s.await("holdfast describe JOB"+old, 0, "holdfast sink resolve")

	require.NoError(t, s.nodes["n1"].Signal(syscall.SIGCONT))
	for _, n := range []string{"n2", "n3"} {
		s.awaitExit(n, s.nodes[n])
	}
	s.runProgram("holdfast run -- PROGRAM")
	s.flows()
}

func TestRunbook_ChangeTheCAs(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	book := s.open("guides/operations.md", "Change the certificate authorities")
	everywhere := func(beginning string) {
		for _, n := range firstNodes {
			s.must(n, strings.ReplaceAll(book.take(beginning), "n1", n))
		}
	}
	s.must("", "cp -r prod/tls before")
	book.run("", "holdfast init")
	book.run("", "cat next/tls/ca.crt")
	book.run("", "cat next/tls/client-ca.crt")
	everywhere("scp prod/tls/ca.crt")
	s.restartEach()

	everywhere("scp next/n1/node.crt")
	book.run("", "cp next/tls/client.crt")
	s.restartEach()

	book.run("", "cp next/tls/ca.crt")
	everywhere("scp next/tls/ca.crt")
	s.restartEach()
	s.await("holdfast list --address n1.example.com:7070 --tls-ca-file prod/tls/ca.crt --tls-cert-file before/client.crt --tls-key-file before/client.key", 5)
	s.must("", "holdfast certificate create ann --dir prod --group administrators")
	s.await("holdfast list --address n1.example.com:7070 --tls-ca-file prod/tls/ca.crt --tls-cert-file ann.crt --tls-key-file ann.key", 0, siteJob)
}

// restartEach restarts the nodes one at a time, so that every connection is new.
func (s *site) restartEach() {
	s.t.Helper()
	for _, n := range firstNodes {
		s.send()
		s.stop(n)
		s.start(n)
		s.awaitHealthy()
	}
	s.flows()
}
