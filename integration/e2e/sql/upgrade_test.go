//go:build full

package sql

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// settled waits until the job's newest generation has passed its trial, and returns the generation before it.
func (r *rig) settled(job string) (previous *holdfastv1.Generation) {
	r.t.Helper()
	r.cluster.WaitJob(job, "the end of the trial", func(d *holdfastv1.JobDescription) error {
		r.run("UPDATE entries SET cents = cents + 1 WHERE id = 1")
		all := slices.SortedFunc(slices.Values(d.Generations), func(a, b *holdfastv1.Generation) int { return int(b.Number) - int(a.Number) })
		if len(all) < 2 || all[0].Status != holdfastv1.GenerationStatus_GENERATION_STATUS_CURRENT {
			return fmt.Errorf("the generations are %v", all)
		}
		previous = all[1]
		return nil
	})
	return previous
}

func TestRollback_KeepsTheFormerStateOnlyWhileItFits(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, harness.Options{Size: 1})
	r.run("%s", ledger)
	const total = "SELECT sum(cents) FROM entries"
	const script = "CREATE MATERIALIZED VIEW total AS " + total
	const longer = script + "; CREATE MATERIALIZED VIEW most AS SELECT max(cents) FROM entries"
	follows := func() {
		t.Helper()
		r.run("UPDATE entries SET cents = cents + 1")
		r.await("the view", equal("SELECT sum FROM total", total))
	}
	isKept := func(g *holdfastv1.Generation) bool {
		return slices.ContainsFunc(r.cluster.Checkpoints(g.JobId).Checkpoints, (*holdfastv1.Checkpoint).GetRetained)
	}
	r.submit("ledger", script)
	follows()
	r.submit("ledger", longer)
	first := r.settled("ledger")
	r.cluster.Until("the state of other views to be freed", func() error {
		if isKept(first) {
			return errors.New("it is kept")
		}
		return nil
	})

	r.submit("ledger", longer, "--set", "sql.max-pairs=1000000")
	second := r.settled("ledger")
	for range 8 { // the leader looks at the job meanwhile
		follows()
	}
	if !isKept(second) {
		t.Fatal("the state of the same views is gone")
	}
	r.cluster.CommandLine().Must("rollback", "ledger", "--to", fmt.Sprint(second.Number), "--from-take-over")
}
