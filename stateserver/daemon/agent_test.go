package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// agentLimit is how long a test waits for a change of the members.
const agentLimit = time.Minute

// lines keeps what a node logs.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// startVoter starts a cluster of one that takes agents.
func startVoter(t *testing.T, change func(*Config)) *Daemon {
	t.Helper()
	d := startNode(t, change)
	await.Until(t, agentLimit, "the cluster version for agents", func() bool { return d.store.ClusterVersion() >= 6 })
	return d
}

// startAgent starts an agent of a node's cluster.
func startAgent(t *testing.T, of *Daemon, name string, change func(*Config)) *Daemon {
	t.Helper()
	return startNode(t, func(c *Config) {
		c.Name, c.Agent, c.Join, c.JoinAddresses = name, true, true, []string{of.PeerAddress()}
		if change != nil {
			change(c)
		}
	})
}

// record returns what the log has of a member.
func (d *Daemon) record(id string) (n *internalv1.Node) {
	d.store.Read(func(view *coordinator.View, _ *keyed.Store) { n = view.NodeOf(id) })
	return n
}

// member is another node as this one knows it.
func (d *Daemon) member(id string) (m raftstore.Member, ok bool) {
	for _, m := range d.store.Members() {
		if m.ID == id {
			return m, true
		}
	}
	return m, false
}

func awaitMember(t *testing.T, of, agent *Daemon) {
	t.Helper()
	await.Until(t, agentLimit, "the agent to be a member", func() bool { return of.record(agent.NodeID()).GetAgent() })
}

func awaitGone(t *testing.T, of *Daemon, id string) {
	t.Helper()
	await.Until(t, agentLimit, "the agent to be gone", func() bool {
		_, member := of.member(id)
		return !member && of.record(id) == nil
	})
}

// An agent joins by itself, is ready, never has a vote, and is gone when it ends.
func TestAgent_JoinsAndLeaves(t *testing.T) {
	voter := startVoter(t, nil)
	agent := startAgent(t, voter, "a1", nil)
	awaitMember(t, voter, agent)
	waitReady(t, agent)
	if m, _ := voter.member(agent.NodeID()); m.Voter {
		t.Fatalf("the agent has a vote: %+v", m)
	}
	err := voter.store.AddMember(t.Context(), agent.NodeID(), agent.PeerAddress(), true)
	if err == nil || !strings.Contains(err.Error(), "an agent is never a voter") {
		t.Errorf("an agent was given a vote: %v", err)
	}
	require.NoError(t, agent.Close())
	awaitGone(t, voter, agent.NodeID())
}

// A pod that is recreated has its name and no data. While it runs nobody else can have the name.
func TestAgent_SameNameWithAnEmptyDirectory(t *testing.T) {
	voter := startVoter(t, nil)
	first := startAgent(t, voter, "pod-0", nil)
	awaitMember(t, voter, first)
	log := &lines{}
	second := startAgent(t, voter, "pod-0", func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
	await.Until(t, agentLimit, "the second one to say why it is not taken", func() bool {
		return strings.Contains(log.String(), "an agent named pod-0 already runs at "+first.PeerAddress())
	}, log.String)
	first.Kill()
	awaitMember(t, voter, second)
	awaitGone(t, voter, first.NodeID())
}

// One that is killed is removed after the timeout, and one that was away for longer joins again with what it has.
func TestAgent_SilenceRemovesIt(t *testing.T) {
	voter := startVoter(t, func(c *Config) {
		c.SessionTimeout, c.HeartbeatInterval, c.AgentTimeout = time.Second, 100*time.Millisecond, 2*time.Second
	})
	dir := t.TempDir()
	same := func(c *Config) { c.DataDir = dir }
	agent := startAgent(t, voter, "a1", same)
	awaitMember(t, voter, agent)
	id := agent.NodeID()
	agent.Kill()
	awaitGone(t, voter, id)
	back := startAgent(t, voter, "a1", same)
	if back.NodeID() != id {
		t.Errorf("the agent has another id, %s and not %s", back.NodeID(), id)
	}
	awaitMember(t, voter, back)
	waitReady(t, back)
}

// An agent that finds nobody says whom it tried, and joins when somebody is there.
func TestAgent_KeepsTrying(t *testing.T) {
	nobody := testport.Free(t, 1)[0]
	log := &lines{}
	agent := startNode(t, func(c *Config) {
		c.Name, c.Agent, c.Join, c.JoinAddresses = "a1", true, true, []string{nobody}
		c.Logger = slog.New(slog.NewTextHandler(log, nil))
	})
	await.Until(t, agentLimit, "the agent to say whom it tried", func() bool {
		return strings.Contains(log.String(), "it keeps trying") && strings.Contains(log.String(), nobody)
	}, log.String)
	again := startNode(t, func(c *Config) { c.PeerListen = nobody })
	awaitMember(t, again, agent)
}

// The directory of an agent is not that of a node with a vote.
func TestAgent_Directories(t *testing.T) {
	voter := startVoter(t, nil)
	dir := t.TempDir()
	agent := startAgent(t, voter, "a1", func(c *Config) { c.DataDir = dir })
	awaitMember(t, voter, agent)
	require.NoError(t, agent.Close())
	cfg := agent.cfg
	cfg.Agent, cfg.Join, cfg.JoinAddresses = false, false, nil
	if _, err := Start(context.Background(), cfg); err == nil || !strings.Contains(err.Error(), "start it with --agent") {
		t.Errorf("an agent's directory without --agent: %v", err)
	}
	cfg = voter.cfg
	require.NoError(t, voter.Close())
	cfg.Agent, cfg.Join, cfg.JoinAddresses = true, true, []string{"127.0.0.1:1"}
	if _, err := Start(context.Background(), cfg); err == nil || !strings.Contains(err.Error(), "start it without --agent") {
		t.Errorf("a voter's directory with --agent: %v", err)
	}
}

// Agents that came and went leave nothing behind.
func TestAgent_ManyShortLives(t *testing.T) {
	voter := startVoter(t, nil)
	before, lives := 0, 30
	if n, err := strconv.Atoi(os.Getenv("HOLDFAST_TEST_AGENTS")); err == nil {
		lives = n
	}
	for i := range lives {
		if i == lives/2 {
			before = runtime.NumGoroutine()
		}
		agent := startAgent(t, voter, fmt.Sprintf("pod-%d", i), nil)
		awaitMember(t, voter, agent)
		require.NoError(t, agent.Close())
		awaitGone(t, voter, agent.NodeID())
	}
	if n := len(voter.store.Members()); n != 1 {
		t.Errorf("%d members are left", n)
	}
	await.Until(t, agentLimit, "nothing to be kept of them", func() bool { return voter.store.Strangers() == 0 })
	await.Until(t, agentLimit, "their goroutines to end", func() bool { return runtime.NumGoroutine() <= before+lives/4 },
		func() string { return fmt.Sprintf("%d, and %d after half of them", runtime.NumGoroutine(), before) })
	if _, text := get(t, voter, "/metrics"); strings.Contains(text, "pod-") {
		t.Error("metrics name agents that are gone")
	}
}
