//go:build full

package integration

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/scenario"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func TestAgentKills_Filesystem(t *testing.T) {
	scenario.AgentKills(t, harness.InProcess(t, harness.Options{}), scenario.Hosted{Backend: "filesystem"})
}

// TestAgents_StateWithoutCheckpoints: an agent that alone has the state of a job is lost like any host. The job says so, also
// when the agent is long removed.
func TestAgents_StateWithoutCheckpoints(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Tune: func(_ harness.Node, cfg *daemon.Config) { cfg.AgentTimeout = 2 * cfg.SessionTimeout }})
	agent := c.MustAddAgent()
	feed := harness.NewFeed(t, 1, 20)
	defer feed.Flow(5, 5*time.Millisecond)()
	cfg := feed.Operator("lost")
	cfg.StateBackend = "filesystem"
	harness.StartOperator(t, cfg, []string{c.Node(agent).ClientAddress})
	c.WaitStatus("lost", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
	c.WaitCounted("lost", 50)
	if err := c.RemoveNode(0, agent, true); err == nil || !strings.Contains(err.Error(), "stop it, and it leaves by itself") {
		t.Errorf("an agent that runs was removed: %v", err)
	}
	c.Kill(agent)
	c.WaitStatus("lost", holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	c.WaitMembers(3)
	if r := c.MustDescribe("lost").Reason; r.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_LOST {
		t.Errorf("the job is suspended with %v, want STATE_LOST", r)
	}
}

// TestAgents_ExchangeRecords has a job of two programs, each beside an agent of its own: records go from one to the other. The
// leader and an agent are killed under it, every record counts exactly once, and the program returns to its agent
// unless the leader changes once more.
func TestAgents_ExchangeRecords(t *testing.T) {
	t.Setenv("HOLDFAST_TASK_SLOTS", "2")
	c := harness.InProcess(t, harness.Options{})
	const records, keys = 12000, 7
	agents := []int{c.MustAddAgent(), c.MustAddAgent()}
	job, out := harness.RandomName("agents"), &lines{}
	done := make(chan error, len(agents))
	for _, a := range agents {
		env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Node(a).ClientAddress), holdfast.WithLogger(slog.New(slog.NewTextHandler(t.Output(), nil))))
		env.SetParallelism(2)
		env.EnableCheckpointing(100 * time.Millisecond)
		events := holdfast.FromSource(env, "events", datagen.NewSource(datagen.Options{Splits: 2, Records: records, RecordsPerSecond: 1000}), func(r holdfast.Record) (event, error) {
			return event{fmt.Sprintf("k%d", r.Offset%keys), time.UnixMilli(r.Offset).UTC()}, nil
		})
		holdfast.FlatMap(holdfast.KeyBy(events, func(e event) string { return e.Key }), "counter", &keyCounter{}).PrintTo(out)
		go func() { done <- env.Execute(t.Context(), job) }()
	}
	some := func(n int) {
		c.Until(fmt.Sprintf("%d counts", n), func() error {
			if got := len(out.all()); got < n {
				return fmt.Errorf("%d", got)
			}
			return nil
		})
	}
	onBoth := func() error {
		var hosts []int
		for _, st := range c.MustDescribe(job).Subtasks {
			hosts = append(hosts, c.NodeIndex(st.NodeId))
		}
		slices.Sort(hosts)
		if !slices.Equal(slices.Compact(hosts), agents) {
			return fmt.Errorf("they are on the nodes %v, and the agents are %v", hosts, agents)
		}
		return nil
	}
	some(records / 8)
	c.Until("the subtasks to be on both agents", onBoth)
	old := c.Leader()
	c.Kill(old.Index)
	c.WaitForNewLeader(old)
	c.Start(old.Index)
	some(records / 4)
	term := c.Leader().Term
	c.Kill(agents[0])
	some(records / 3)
	c.Start(agents[0])
	c.Until("the subtasks to be on both agents again", func() error {
		if now, err := c.LeaderNow(); err == nil && now.Term != term {
			return nil // a new leader waits for the session timeout once more
		}
		return onBoth()
	})
	for range agents {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	got := map[string]bool{}
	for _, l := range out.all() {
		got[l] = true // a restart may print lines again
	}
	for offset := range records {
		for i := range 2 { // one in each partition
			if line := fmt.Sprintf("k%d=%d", offset%keys, 2*(offset/keys)+i+1); !got[line] {
				t.Fatalf("no line says %s", line)
			}
		}
	}
	if len(got) != 2*records {
		t.Errorf("%d different counts of %d records", len(got), 2*records)
	}
}
