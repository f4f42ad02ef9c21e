package filesystem

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/backendtest"
)

func TestMaintain_FreesAnIdleState(t *testing.T) {
	const ttl, keys, renewed = 60_000, 64 * benchBatch, benchBatch
	space := benchSpace()
	space.States[0].TTLMs = ttl
	cfg, err := space.Normalize()
	require.NoError(t, err)
	s, files := newState(cfg), backendtest.NewFiles()
	var size, peak int64
	s.OnResize(func(bytes int64) error { size, peak = bytes, max(peak, bytes); return nil })
	fill(t, keys, func(b []keyedstate.Section) error { return s.Apply(b, 1) })

	var base *backend.Base
	for now := int64(5000); now < 7*ttl/4; now += 5000 {
		if now == ttl-5000 {
			fill(t, renewed, func(b []keyedstate.Section) error { return s.Apply(b, now) })
		}
		_, atCut, _ := s.Bytes(benchState)
		cut, err := s.Cut(uint64(now))
		require.NoError(t, err)
		s.Maintain(now) // must leave the cut as it is
		handles, err := cut.Write(t.Context(), files, base, true)
		require.NoError(t, err)
		cut.Release()
		base = &backend.Base{ID: uint64(now), Handles: handles}
		restored := newState(cfg)
		require.NoError(t, restored.Restore(t.Context(), files, handles))
		if got := restored.Entries(benchState); got != atCut || now < ttl && got != keys {
			t.Fatalf("the snapshot at %d ms has %d of %d entries, and the state had %d", now, got, keys, atCut)
		}
		for more := true; more; {
			more = s.Maintain(now)
		}
	}
	for i := range keys {
		hash := keyedstate.HashKey(benchKey(nil, i))
		if _, found := s.states[0].groups[cfg.GroupOf(hash)].get(uint32(hash), benchKey(nil, i)); found != (i < renewed) {
			t.Fatalf("key %d is there: %v; only the first %d were renewed", i, found, renewed)
		}
	}
	if size > peak/5 {
		t.Errorf("the state takes %d bytes, at its peak %d", size, peak)
	}
}
