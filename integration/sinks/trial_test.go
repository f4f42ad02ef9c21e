//go:build full

package sinks

import (
	"context"
	"fmt"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/postgres"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// appendNumbers appends rows to the table `numbers`. Version 2 adds a field to the rows from `from` on.
func appendNumbers(db *postgrestest.Server, version string, from int64) func(*holdfast.DataStream[row]) {
	return func(rows *holdfast.DataStream[row]) {
		shaped := holdfast.Map(rows, "shape", holdfast.MapOf(func(x row) (map[string]int64, error) {
			if version == "2" && x.N >= from {
				return map[string]int64{"n": x.N, "twice": 2 * x.N}, nil
			}
			return map[string]int64{"n": x.N}, nil
		}))
		holdfast.SinkTo(shaped, "out", postgres.NewSink(db.URL(), "numbers").With("username", "postgres"), holdfast.ToRow[map[string]int64])
	}
}

// deploy starts a version of the program with appendNumbers.
func (r *rig) deploy(ctx context.Context, db *postgrestest.Server, version string, from int64) (wait func() error) {
	r.t.Setenv("HOLDFAST_RELEASE", version)
	r.t.Setenv("HOLDFAST_SUBMISSION_ID", version)
	return r.start(ctx, 1, appendNumbers(db, version, from))
}

// awaitGeneration waits until the newest generation has the given number and status, while more rows arrive.
func (r *rig) awaitGeneration(number uint32, status holdfastv1.GenerationStatus) *holdfastv1.JobDescription {
	r.t.Helper()
	return r.WaitJob(job, fmt.Sprintf("generation %d to be %v", number, status), func(d *holdfastv1.JobDescription) error {
		r.available.Add(1)
		if g := d.Generations[len(d.Generations)-1]; g.Number != number || g.Status != status {
			return fmt.Errorf("the generations are %v, and the sinks %v", d.Generations, d.Sinks)
		}
		return nil
	})
}

// awaitTable waits until the table has as many rows as the source, and checks that it has each of them once.
func (r *rig) awaitTable(db *postgrestest.Server) {
	r.t.Helper()
	r.WaitJob(job, "the table to be current", func(d *holdfastv1.JobDescription) error {
		if got := len(db.Query(r.t, "SELECT DISTINCT n FROM numbers")); got < 2*int(r.available.Load()) {
			return fmt.Errorf("it has %d rows, and the sinks are %v", got, d.Sinks)
		}
		return nil
	})
	r.expect(db.Query(r.t, "SELECT n FROM numbers"))
}

// R9: a version whose rows lack a column never passes its trial, and a rollback makes the table current.
func TestTrial_RefusedRows(t *testing.T) {
	const current, onTrial = holdfastv1.GenerationStatus_GENERATION_STATUS_CURRENT, holdfastv1.GenerationStatus_GENERATION_STATUS_ON_TRIAL
	db := postgrestest.Start(t)
	begin := func(t *testing.T) (r *rig, endFirst func()) {
		db.Query(t, "DROP TABLE IF EXISTS numbers; CREATE TABLE numbers (n bigint)")
		r = newRig(t, 1)
		ctx, kill := context.WithCancel(t.Context())
		wait := r.deploy(ctx, db, "1", 0)
		r.available.Store(5)
		r.awaitTable(db)
		return r, func() {
			kill()
			_ = wait() // it was cancelled
		}
	}
	blocked := func(s *holdfastv1.SinkDescription) bool {
		return strings.Contains(s.Problem.GetMessage(), "no such column")
	}

	t.Run("the old version takes the job back", func(t *testing.T) {
		r, _ := begin(t)
		r.deploy(t.Context(), db, "2", 0)
		why := r.awaitGeneration(3, current).Generations[1].Reason.GetMessage()
		if !strings.Contains(why, "no such column") || !strings.Contains(why, "`holdfast rollback job --to 2`") {
			t.Errorf("the trial failed with %q, want the cause and the way back", why)
		}
		r.awaitTable(db)

		db.Query(t, "ALTER TABLE numbers ADD twice bigint")
		r.CommandLine().Must("rollback", job, "--to", "2")
		r.awaitGeneration(4, current)
		r.awaitTable(db)
	})

	t.Run("a person rolls back", func(t *testing.T) {
		r, endFirst := begin(t)
		endFirst()
		r.deploy(t.Context(), db, "2", 0)
		r.awaitSink("the refusal", blocked)
		r.awaitGeneration(2, onTrial)
		if _, said, code := r.CommandLine().Run("rollback", job); code != 0 || !strings.Contains(said, "processes the same input again") {
			t.Errorf("rollback ended with %d and said %q, want what becomes of the output", code, said)
		}
		r.deploy(t.Context(), db, "1", 0)
		r.WaitJob(job, "the old program to run", func(d *holdfastv1.JobDescription) error {
			if len(d.Generations) != 3 || d.Generations[2].BeganMs == 0 {
				return fmt.Errorf("the generations are %v", d.Generations)
			}
			return nil
		})
		r.awaitTable(db)
	})

	t.Run("some output is published", func(t *testing.T) {
		r, _ := begin(t)
		const from = 10_000
		r.deploy(t.Context(), db, "2", from)
		r.awaitGeneration(2, current)
		r.available.Store(from/2 + 1)
		r.awaitSink("the refusal", blocked)
		_, said, _ := r.CommandLine().Run("rollback", job)
		if !strings.Contains(said, "also after the rollback") || !strings.Contains(said, "`holdfast sink redirect job out --property NAME=VALUE`") {
			t.Errorf("rollback said %q, want what still blocks the sink", said)
		}
		r.awaitSink("the old version to inherit the refusal", func(s *holdfastv1.SinkDescription) bool { return s.Border > 0 && blocked(s) })
		r.CommandLine().Must("sink", "redirect", job, "out", "--property", "unknown-fields=ignore")
		r.awaitTable(db)
	})
}

// R9: the slot of a source keeps the changes that a version on trial has read, so the old version can read them again.
func TestTrial_RefusedChangesOfATable(t *testing.T) {
	r, db := newRig(t, 1), postgrestest.StartLogical(t)
	db.Query(t, "CREATE TABLE origin (n bigint PRIMARY KEY); CREATE TABLE numbers (n bigint)")
	deploy := func(ctx context.Context, version string) (wait func() error) {
		t.Setenv("HOLDFAST_RELEASE", version)
		t.Setenv("HOLDFAST_SUBMISSION_ID", version)
		return r.execute(ctx, 1, func(env *holdfast.StreamExecutionEnvironment) {
			source := postgres.NewSource(db.URL(), "origin").With("username", "postgres").WithInserts()
			appendNumbers(db, version, 0)(holdfast.FromSource(env, "rows", source, holdfast.FromRow[row]))
		})
	}
	insert := func() {
		db.Query(t, fmt.Sprintf("INSERT INTO origin SELECT generate_series(%d, %d)", 2*r.available.Load(), 2*r.available.Load()+9))
		r.available.Add(5)
	}
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	first := deploy(ctx, "1")
	insert()
	r.awaitTable(db)
	kill()
	_ = first() // it was cancelled
	deploy(t.Context(), "2")
	r.WaitJob(job, "the new version to be refused for a while", func(d *holdfastv1.JobDescription) error {
		insert()
		if len(d.Sinks) != 1 || d.Sinks[0].Problem == nil || d.Sinks[0].Records < 200 {
			return fmt.Errorf("the sinks are %v", d.Sinks)
		}
		return nil
	})
	deploy(t.Context(), "1")
	r.awaitTable(db)
}
