package raftstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
)

// stores is a test cluster whose nodes have the real state machine, which a recovery needs.
type stores struct {
	*testCluster
	open []*Store
}

func startStores(t *testing.T, n int) *stores {
	t.Helper()
	c := &stores{testCluster: newTestCluster(t, n, nil), open: make([]*Store, n)}
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = c.start(i) })
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
	return c
}

func (c *stores) start(i int) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	s, err := OpenStore(ctx, c.nodes[i].cfg)
	if err == nil {
		c.open[i], c.nodes[i].Node = s, s.Node
	}
	return err
}

// submit commits a job through the leader among the first n nodes, and returns the index of the entry.
func (c *stores) submit(name string, n int) (index uint64) {
	c.t.Helper()
	spec := &holdfastv1.JobSpec{Name: name, Operators: []*holdfastv1.Operator{{Uid: "source", Parallelism: 1, Source: &holdfastv1.SourceSpec{Connector: "datagen"}}}}
	command := &internalv1.Command{Command: &internalv1.Command_SubmitJob{SubmitJob: &internalv1.SubmitJob{Spec: spec, JobId: name}}}
	waitFor(c.t, "the submission of "+name, func() bool {
		for _, s := range c.open[:n] {
			if r, i, err := s.Do(c.t.Context(), command); err == nil {
				if r.Error != nil {
					c.t.Fatal(r.Error)
				}
				index = i
				return true
			}
		}
		return false
	})
	return index
}

func (c *stores) mustHave(i int, jobs ...string) {
	c.t.Helper()
	waitFor(c.t, fmt.Sprintf("node %d to have the jobs %q", i, jobs), func() (all bool) {
		c.open[i].Read(func(view *coordinator.View, _ *keyed.Store) { all = len(view.Summaries()) == len(jobs) })
		return all
	})
}

// loseMajority leaves only the first of three nodes, restarted. It has applied its snapshot, and has one more job in its log.
func (c *stores) loseMajority() (last uint64) {
	c.t.Helper()
	require.NoError(c.t, c.open[0].WaitApplied(c.t.Context(), c.submit("in-snapshot", 3)))
	require.NoError(c.t, c.open[0].Snapshot())
	c.nodes[2].Kill()
	last = c.submit("in-log", 2)
	c.nodes[1].Kill()
	c.nodes[0].Kill()
	require.NoError(c.t, c.start(0))
	c.mustHave(0, "in-snapshot")
	return last
}

// Rule D1.
func TestRecovery_IsRefusedWithAMajority(t *testing.T) {
	c := startStores(t, 3)
	c.submit("job", 3)
	c.nodes[2].Kill()
	if err := c.open[0].BeginRecovery(t.Context()); !errors.Is(err, ErrHasMajority) || !strings.Contains(err.Error(), "2 of 3 voters") {
		t.Fatalf("with two of three nodes: %v, want ErrHasMajority", err)
	}
	c.submit("later", 2)
}

// Rules D2 and D3.
func TestRecovery_KeepsTheWholeLog(t *testing.T) {
	for name, crash := range map[string]func(t *testing.T, cfg Config){
		"after the confirmation": func(*testing.T, Config) {},
		"with half a seed": func(t *testing.T, cfg Config) {
			require.NoError(t, os.WriteFile(filepath.Join(cfg.DataDir, seedFile), []byte("half"), 0o600))
		},
		"with the new identity and the old log": func(t *testing.T, cfg Config) {
			dir, err := openDataDir(cfg.DataDir)
			require.NoError(t, err)
			defer func() { _ = dir.close() }()
			rec, err := dir.loadIdentity()
			require.NoError(t, err)
			_, err = dir.becomeNewCluster(rec, cfg.withDefaults())
			require.NoError(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := startStores(t, 3)
			last, old := c.loseMajority(), c.open[0].ClusterID()
			s, err := c.open[0].Survival(t.Context())
			if err != nil || s.Index < last || len(s.Lost) != 2 || len(s.State.Summaries()) != 2 {
				t.Fatalf("the survivor reports %+v, %v; want index %d, two lost nodes and two jobs", s, err, last)
			}
			require.NoError(t, c.open[0].BeginRecovery(t.Context()))
			c.nodes[0].Kill()
			crash(t, c.nodes[0].cfg)
			require.NoError(t, c.start(0))
			if index := c.submit("new", 1); index <= last+refoundStep || c.open[0].ClusterID() == old {
				t.Errorf("the new cluster %s is at index %d, after %s at %d", c.open[0].ClusterID(), index, old, last)
			}
			c.nodes[0].Kill()
			require.NoError(t, c.start(0))
			c.mustHave(0, "in-snapshot", "in-log", "new")
		})
	}
}

// Rule D4.
func TestRecovery_OldNodesStop(t *testing.T) {
	c := startStores(t, 3)
	c.loseMajority()
	require.NoError(t, c.open[0].BeginRecovery(t.Context()))
	c.nodes[0].Kill()

	// While the survivor is down, the old majority returns and works.
	require.NoError(t, c.start(1))
	require.NoError(t, c.start(2))
	waitLeader(t, c.nodes[1:]...)
	require.NoError(t, c.start(0))
	var reason string
	stopped, other := 1, 2
	waitFor(t, "an old node to stop", func() bool {
		select {
		case reason = <-c.nodes[1].exits:
		case reason = <-c.nodes[2].exits:
			stopped, other = 2, 1
		default:
		}
		return reason != ""
	})
	if !strings.Contains(reason, "`holdfast cluster recover` on n1 has replaced") {
		t.Errorf("the reason is %q", reason)
	}
	c.nodes[stopped].Kill()
	c.nodes[other].Kill()
	if err := c.start(other); !errors.Is(err, ErrReplaced) {
		t.Errorf("an old node starts beside the survivor: %v", err)
	}
	c.submit("new", 1)
	c.mustHave(0, "in-snapshot", "in-log", "new")
	c.nodes[0].Kill()
	for _, i := range []int{1, 2} {
		if err := c.start(i); !errors.Is(err, ErrReplaced) {
			t.Errorf("node %d has forgotten the recovery: %v", i, err)
		}
	}
}
