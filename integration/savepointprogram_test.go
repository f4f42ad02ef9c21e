//go:build full

package integration

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"strconv"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/savepoint"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestSavepointPrograms begins a job from a savepoint that a program wrote from nothing, and another one from what a program
// made of the first one's savepoint. No record is lost or counted twice on the way.
func TestSavepointPrograms(t *testing.T) {
	c := harness.InProcess(t, harness.Options{Size: 1})
	for _, v := range c.ClientEnv() {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	t.Setenv("HOLDFAST_ADDRESS", c.Addresses()[0])
	const begins, before = 1000, 7
	path := runRelease(t, c, "bootstrapped", holdfast.MemoryStateBackend{}, firstTypes(), bootstrap(t, c, begins, before))
	counted, next := counted(t, path, holdfast.ValueStateDescriptor[int64]{Name: "wider"})
	if want := next - begins + 3*before; counted != want {
		t.Errorf("%d records are counted, and up to offset %d there are %d", counted, next, want)
	}
	savepointRefusals(t, c, path)
	path = runRelease(t, c, "changed", holdfast.RocksDBStateBackend{}, rewrittenTypes(), rewrite(t, c, path))
	again, later := countedAs(t, path, holdfast.ValueStateDescriptor[string]{Name: "wider"}, parsed)
	if again-counted != later-next {
		t.Errorf("%d records were counted between the offsets %d and %d", again-counted, next, later)
	}
}

// bootstrap writes every state of firstTypes, with n counted of each key.
func bootstrap(t *testing.T, c *harness.Cluster, offset int64, n int) string {
	t.Helper()
	d, err := savepoint.Create(t.Context(), strings.TrimPrefix(c.CheckpointDir("bootstrap"), "file://"))
	require.NoError(t, err)
	defer d.Close()
	const op = "counter"
	added, e1 := savepoint.Write[string](d, op, holdfast.ValueStateDescriptor[int64]{Name: "ttl added"})
	removed, e2 := savepoint.Write[string](d, op, holdfast.ValueStateDescriptor[int64]{Name: "ttl removed", TTL: hour})
	wider, e3 := savepoint.Write[string](d, op, holdfast.ValueStateDescriptor[int64]{Name: "wider"})
	fields, e4 := savepoint.Write[string](d, op, holdfast.ValueStateDescriptor[profile1]{Name: "fields"})
	migrated, e5 := savepoint.Write[string](d, op, holdfast.ValueStateDescriptor[string]{Name: "migrated"})
	list, e6 := savepoint.Write[string](d, op, holdfast.ListStateDescriptor[int64]{Name: "list"})
	m, e7 := savepoint.WriteMap[string](d, op, holdfast.MapStateDescriptor[string, string]{Name: "map", TTL: hour})
	require.NoError(t, errors.Join(e1, e2, e3, e4, e5, e6, e7, d.SetPositions("source", savepoint.Position{Topic: "datagen", NextOffset: offset})))
	for i := 1; i <= n; i++ {
		for _, key := range []string{"key-2", "key-0", "key-1"} {
			err := errors.Join(added.Put(key, int64(i)), removed.Put(key, int64(i)), wider.Put(key, int64(i)), fields.Put(key, profile1{i}),
				migrated.Put(key, strconv.Itoa(i)), list.Put(key, int64(i)), m.Put(key, "n", strconv.Itoa(i)))
			require.NoError(t, err)
		}
	}
	require.NoError(t, savepoint.WriteOperatorList(d, op, holdfast.OperatorListStateDescriptor[string]{Name: "of the subtask"}, strconv.Itoa(n)))
	path, err := d.Commit()
	require.NoError(t, err)
	return path
}

// savepointRefusals reads and writes what cannot be, and operator state. Nothing of a draft is left that was not committed.
func savepointRefusals(t *testing.T, c *harness.Cluster, path string) {
	t.Helper()
	ctx := t.Context()
	s, err := savepoint.Open(ctx, path)
	require.NoError(t, err)
	defer s.Close()
	for _, err := range savepoint.Read[string](ctx, s, "counter", holdfast.ValueStateDescriptor[bool]{Name: "wider"}) {
		var refused *holdfast.StatusError
		if !errors.As(err, &refused) || refused.Reason != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE {
			t.Errorf("an int64 is read as a bool: %v", err)
		}
	}
	next, stop := iter.Pull2(savepoint.Read[string](ctx, s, "counter", holdfast.ListStateDescriptor[int64]{Name: "list"}))
	if e, err, ok := next(); err != nil || !ok || e.Value != 1 {
		t.Errorf("the list begins with %v, %v", e, err)
	}
	stop() // what is not read does no harm
	d, err := s.Change(ctx, c.CheckpointDir("drafts"))
	require.NoError(t, err)
	rules, union := holdfast.BroadcastStateDescriptor[string, int64]{Name: "rules"}, holdfast.OperatorListStateDescriptor[string]{Name: "union"}
	require.NoError(t, errors.Join(savepoint.WriteBroadcast(d, "counter", rules, maps.All(map[string]int64{"a": 1, "b": 2})), savepoint.WriteUnionList(d, "counter", union, "x", "y")))
	path, err = d.Commit()
	require.NoError(t, err)
	changed, err := savepoint.Open(ctx, path)
	require.NoError(t, err)
	defer changed.Close()
	got := ""
	for e, err := range savepoint.ReadBroadcast(ctx, changed, "counter", rules) {
		got += fmt.Sprint(e.Key, e.Value, err, " ")
	}
	for v, err := range savepoint.ReadOperatorList(ctx, changed, "counter", union) {
		got += fmt.Sprint(v, err, " ")
	}
	if want := "a1 <nil> b2 <nil> x<nil> y<nil> "; got != want {
		t.Errorf("the operator state is %q, want %q", got, want)
	}
	if d, err = s.Change(ctx, c.CheckpointDir("drafts")); err == nil {
		err = errors.Join(d.RemoveOperator("counter"), d.Close())
	}
	require.NoError(t, err)
	if d, err = savepoint.Create(ctx, "file:///elsewhere/savepoints"); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if _, err := d.Commit(); err == nil || !strings.Contains(err.Error(), "PATH_NOT_ALLOWED") {
		t.Errorf("a directory that no node allows: %v", err)
	}
	if drafts, err := os.ReadDir(strings.TrimPrefix(c.CheckpointDir("drafts"), "file://")); err != nil || len(drafts) != 1 {
		t.Errorf("there are %v, %v", drafts, err)
	}
}

// rewrite gives one state another type, makes a new one of another, and leaves two out.
func rewrite(t *testing.T, c *harness.Cluster, path string) string {
	t.Helper()
	ctx := t.Context()
	old, err := savepoint.Open(ctx, path)
	require.NoError(t, err)
	defer old.Close()
	d, err := old.Change(ctx, c.CheckpointDir("changed"))
	require.NoError(t, err)
	defer d.Close()
	wider, e1 := savepoint.Write[string](d, "counter", holdfast.ValueStateDescriptor[string]{Name: "wider"})
	summed, e2 := savepoint.Write[string](d, "counter", holdfast.ValueStateDescriptor[int64]{Name: "new"})
	require.NoError(t, errors.Join(e1, e2, d.RemoveState("counter", "fields"), d.RemoveState("counter", "map")))
	for e, err := range savepoint.Read[string](ctx, old, "counter", holdfast.ValueStateDescriptor[int64]{Name: "wider"}) {
		require.NoError(t, errors.Join(err, wider.Put(e.Key, strconv.FormatInt(e.Value, 10))))
	}
	for e, err := range savepoint.ReadMap[string](ctx, old, "counter", holdfast.MapStateDescriptor[string, string]{Name: "map", TTL: hour}) {
		if e.MapKey != "n" || e.Updated.IsZero() {
			t.Errorf("the map has %+v", e)
		}
		require.NoError(t, errors.Join(err, summed.Put(e.Key, int64(parsed(e.Value)))))
	}
	path, err = d.Commit()
	require.NoError(t, err)
	return path
}

func rewrittenTypes() countsEverywhere {
	return countsEverywhere{
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl added"}, number, numbered),
		value(holdfast.ValueStateDescriptor[int64]{Name: "ttl removed", TTL: hour}, number, numbered),
		value(holdfast.ValueStateDescriptor[string]{Name: "wider"}, parsed, strconv.Itoa),
		value(holdfast.ValueStateDescriptor[int64]{Name: "new"}, number, numbered),
		value(holdfast.ValueStateDescriptor[string]{Name: "migrated"}, parsed, strconv.Itoa),
		list(holdfast.ListStateDescriptor[int64]{Name: "list"}, number, numbered),
		operatorList(holdfast.OperatorListStateDescriptor[string]{Name: "of the subtask"}, parsed, strconv.Itoa),
	}
}

func counted(t *testing.T, path string, d holdfast.ValueStateDescriptor[int64]) (sum, next int64) {
	t.Helper()
	return countedAs(t, path, d, number)
}

// countedAs sums a state up, and tells the position of the source.
func countedAs[T any](t *testing.T, path string, d holdfast.ValueStateDescriptor[T], get func(T) int) (sum, next int64) {
	t.Helper()
	s, err := savepoint.Open(t.Context(), path)
	require.NoError(t, err)
	defer s.Close()
	for e, err := range savepoint.Read[string](t.Context(), s, "counter", d) {
		require.NoError(t, err)
		sum += int64(get(e.Value))
	}
	return sum, s.Description().GetOperators()[0].GetPositions()[0].GetNextOffset()
}
