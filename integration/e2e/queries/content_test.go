//go:build full

package queries

import (
	"reflect"
	"strings"
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// pages returns all entries from a token on.
func pages[V any](t *testing.T, q holdfast.StateQuery[int64, V], token string, size uint32) (all []holdfast.QueryEntry[int64, V]) {
	t.Helper()
	for range 1000 {
		entries, next, err := q.Page(t.Context(), token, size)
		require.NoError(t, err)
		all, token = append(all, entries...), next
		if next == "" {
			return all
		}
	}
	t.Fatal("the pages do not end")
	return nil
}

// wantAll reads a state by keys and by pages.
func wantAll[V any](t *testing.T, q holdfast.StateQuery[int64, V], want func(key int64) V) {
	t.Helper()
	wantEachOnce(t, getAll(t, q), want)
	wantEachOnce(t, pages(t, q, "", 7), want)
}

func wantEachOnce[V any](t *testing.T, entries []holdfast.QueryEntry[int64, V], want func(key int64) V) {
	t.Helper()
	keys := map[int64]bool{}
	for _, e := range entries {
		keys[e.Key] = true
		if !e.Found || !reflect.DeepEqual(e.Value, want(e.Key)) {
			t.Fatalf("key %d: found %v, %.40v; want %.40v", e.Key, e.Found, e.Value, want(e.Key))
		}
	}
	if len(keys) != numKeys || len(entries) != numKeys {
		t.Fatalf("%d entries with %d keys, want %d", len(entries), len(keys), numKeys)
	}
}

func wantRefused[K holdfast.Key, V any](t *testing.T, q holdfast.StateQuery[K, V], text string) {
	t.Helper()
	var key K
	if e, err := q.Get(t.Context(), key); err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("found %v, %v; want an error with %q", e.Found, err, text)
	}
}

func priceOf(key int64) float64 { return float64(10 * key) }

// wantContent checks everything that a keeper has filled in.
func (r rig) wantContent(job string, k *keeper) {
	t := r.t
	wantAll(t, holdfast.QueryValue[int64](r.client, job, operator, widePrice), priceOf)
	wantAll(t, holdfast.QueryValue[int64](r.client, job, operator, note), k.noteOf)
	wantAll(t, holdfast.QueryList[int64](r.client, job, operator, seen), func(key int64) []int64 { return []int64{key, -key} })
	if q := holdfast.QueryValue[int64](r.client, job, operator, brief); getAll(t, q)[0].Found || len(pages(t, q, "", 0)) > 0 {
		t.Error("expired values are visible")
	}
	maps := holdfast.QueryMap[int64](r.client, job, operator, items)
	wantRefused(t, maps.StateQuery, "by entry")
	wantItem5(t, maps.Entry(5))
	n := 0
	for _, e := range pages(t, maps.StateQuery, "", 0) {
		for _, x := range e.Value {
			n++
			if x.Value != item(x.Key) || e.Key != 0 && e.Key != x.Key {
				t.Fatalf("entry %d of key %d is wrong", x.Key, e.Key)
			}
		}
	}
	if want := largeEntries + numKeys - 1; n != want {
		t.Errorf("the pages have %d entries of maps, want %d", n, want)
	}
}

// wantItem5 expects the entry in the small map of key 5, and in the divided one of key 0.
func wantItem5(t *testing.T, q holdfast.StateQuery[int64, string]) {
	t.Helper()
	for _, e := range getAll(t, q) {
		if e.Found != (e.Key == 0 || e.Key == 5) || e.Found && e.Value != item(5) {
			t.Errorf("entry 5 of key %d: found %v, %d bytes", e.Key, e.Found, len(e.Value))
		}
	}
}

// F13, F18: every kind of state, from the job's own checkpoint and from each kind of restore point.
func TestQueries_Content(t *testing.T) {
	newRig(t, harness.Options{}).onEachBackend(func(r rig, job string) {
		t, g := r.t, newGate(r.t)
		k := &keeper{fill: true, gate: g}
		if job != "memory" {
			k.longNote = strings.Repeat("long", 100_000)
		}
		r.run(job, job, k)
		if id := r.checkpoint(job, g); getAll(t, r.counts(job))[0].Checkpoint != id {
			t.Errorf("the answer is not from checkpoint %d", id)
		}
		r.wantContent(job, k)
		prices := holdfast.QueryValue[int64](r.client, job, operator, widePrice)
		wantAll(t, prices.Live(), priceOf)
		wantItem5(t, holdfast.QueryMap[int64](r.client, job, operator, items).Entry(5).Live())
		r.wantRefusals(job)
		savepoint := r.Savepoint(job, r.CheckpointDir("savepoints"))

		first, token, err := prices.Page(t.Context(), "", numKeys*2/3)
		require.NoError(t, err)
		r.CommandLine().Must("rescale", job, "-p", "5")
		wantEachOnce(t, append(first, pages(t, prices, token, 3)...), priceOf)
		r.checkpoint(job, g)
		wantEachOnce(t, append(first, pages(t, prices, token, 3)...), priceOf)

		for name, options := range map[string][]holdfast.Option{job: nil, job + "-restored": {holdfast.WithRestore(holdfast.Restore{Path: savepoint})}} {
			next := newGate(t)
			r.run(name, job, &keeper{wide: true, gate: next}, options...)
			r.awaitRecords(next)
			r.wantContent(name, k)
			wantRefused(t, holdfast.QueryValue[int64](r.client, name, operator, price), "is value<float64>, but the query declares value<int64>")
			if id := r.MustDescribe(name).Summary.LatestCompletedCheckpoint; id != 0 {
				t.Errorf("%s has completed checkpoint %d, so its restore point was not tested", name, id)
			}
		}
	})
}

func (r rig) wantRefusals(job string) {
	t := r.t
	wantRefused(t, r.counts("none"), `no job "none"`)
	wantRefused(t, holdfast.QueryValue[int64](r.client, job, "none", count), `no operator "none"`)
	wantRefused(t, holdfast.QueryValue[int64](r.client, job, operator, holdfast.ValueStateDescriptor[int64]{Name: "none"}), `no state "none"`)
	wantRefused(t, holdfast.QueryValue[string](r.client, job, operator, count), "has keys of the type int64")
	wantRefused(t, holdfast.QueryValue[int64](r.client, job, operator, seen), "use QueryList")
	if _, _, err := r.counts(job).Page(t.Context(), "nonsense", 0); err == nil || !strings.Contains(err.Error(), "page token") {
		t.Errorf("a made-up token: %v", err)
	}
	if _, err := r.counts(job).GetMany(t.Context(), make([]int64, 10_001)...); err == nil || !strings.Contains(err.Error(), "at most 10000 keys") {
		t.Errorf("too many keys: %v", err)
	}
}
