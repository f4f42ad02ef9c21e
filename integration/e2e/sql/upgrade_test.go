//go:build full

package sql

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/integration/harness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Release 0.5.0 recomputes stockQuery. As an incremental view it has a natural key, and its table needs a replica identity.
const (
	stock = `CREATE TABLE stock (shelf int NOT NULL); INSERT INTO stock VALUES (1), (1), (2);
		CREATE FUNCTION shelves() RETURNS TABLE (shelf int) LANGUAGE sql AS 'SELECT shelf FROM stock'`
	stockQuery    = "SELECT shelf, count(*) FROM shelves() WHERE shelf > 0 GROUP BY 1"
	stockIdentity = "SELECT relreplident FROM pg_class WHERE relname = 'stock'"
)

// newHeldRig returns a rig whose node plans as release 0.5.0 does, until `upgrade` is called.
func newHeldRig(t *testing.T) (r *rig, upgrade func()) {
	version := feature.SQLAnyView
	r = newRigWith(t, harness.Options{Size: 1, Launcher: func(harness.Node) []string {
		return []string{"env", fmt.Sprintf("HOLDFAST_MAX_CLUSTER_VERSION=%d", version)}
	}})
	return r, func() {
		version = feature.WiderViews
		r.cluster.Restart(0)
		r.cluster.Until("the new cluster version", func() error {
			node, err := r.cluster.DescribeNode(0)
			if !version.EnabledAt(node.GetClusterVersion()) {
				return errors.Join(errors.New("the version has not risen"), err)
			}
			return nil
		})
	}
}

// Rule Q133.
func TestUpgrade_AServedViewKeepsItsModeUntilItsUserAsks(t *testing.T) {
	t.Parallel()
	r, upgrade := newHeldRig(t)
	r.run(stock)
	r.serve("--set", "sql.recompute.share=1")
	views := served{"counts": stockQuery}
	r.declare(views)
	r.readOwnWrites(views)
	upgrade()
	for range 2 {
		r.run("INSERT INTO stock VALUES (3); SELECT holdfast.refresh_view('counts')")
		r.run("INSERT INTO stock VALUES (4)")
		r.readOwnWrites(views)
		r.returns("recomputed", "SELECT mode FROM holdfast.views")
	}
	r.returns("d", stockIdentity)
	r.run("SELECT holdfast.create_view('counts', $$%s$$, replace => true, mode => 'incremental')", stockQuery)
	r.await("the new mode", "SELECT mode = 'incremental' AND state = 'current' FROM holdfast.views")
	r.returns("f", stockIdentity)
}

// Rules Q133 and Q174.
func TestUpgrade_AScriptKeepsItsModesAndColumns(t *testing.T) {
	for _, independent := range []bool{false, true} {
		t.Run(fmt.Sprint("independent=", independent), func(t *testing.T) {
			t.Parallel()
			r, upgrade := newHeldRig(t)
			r.run(stock)
			script := fmt.Sprintf(`SET "sql.independent-views" = %t; SET "sql.recompute.interval" = '1 s'; SET "sql.recompute.share" = 1;
				CREATE MATERIALIZED VIEW counts AS %s`, independent, stockQuery)
			follows := func(change string) {
				t.Helper()
				r.run("%s; INSERT INTO stock VALUES (3)", change)
				r.await("the view", equal("SELECT shelf, count FROM counts WHERE _holdfast_key IS NOT NULL", stockQuery))
			}
			r.submit("counts", script)
			follows("SELECT")
			upgrade()
			follows("ALTER TABLE counts DISABLE TRIGGER USER; DELETE FROM counts") // only a repair brings the rows back
			r.returns("d", stockIdentity)
			r.submit("counts", script, "--rebuild")
			r.await("the incremental view", "SELECT ("+stockIdentity+") = 'f'")
			follows("DELETE FROM stock WHERE shelf = 1")
		})
	}
}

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
