package raftstore

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/holdfast-io/holdfast/internal/require"
)

// countingStore counts what is read from it.
type countingStore struct {
	*raft.InmemStore
	reads int
	fail  error
}

func (s *countingStore) GetLog(index uint64, log *raft.Log) error {
	s.reads++
	return s.InmemStore.GetLog(index, log)
}

func (s *countingStore) StoreLogs(logs []*raft.Log) error {
	if s.fail != nil {
		return s.fail
	}
	return s.InmemStore.StoreLogs(logs)
}

// entriesOf are n entries from an index on, each with its term and so many bytes.
func entriesOf(first uint64, n int, term uint64, bytes int) (logs []*raft.Log) {
	for i := range n {
		logs = append(logs, &raft.Log{Index: first + uint64(i), Term: term, Data: make([]byte, bytes)})
	}
	return logs
}

// Whatever is written and deleted, the cache says what the store says.
func TestLogCache_SaysWhatTheStoreSays(t *testing.T) {
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 7))
		store := &countingStore{InmemStore: raft.NewInmemStore()}
		c := newLogCache(store)
		c.ring = c.ring[:16]
		next, first := uint64(1), uint64(1)
		for step := range 100 {
			switch r.IntN(6) {
			case 0: // behind a snapshot
				if last := first + uint64(r.IntN(20)); last < next {
					require.NoError(t, c.DeleteRange(first, last))
					first = last + 1
				}
			case 1: // of a leader that was replaced
				if from := max(first+1, next-min(next, uint64(r.IntN(8)))); from < next {
					require.NoError(t, c.DeleteRange(from, next-1))
					next = from
				}
			default:
				n := 1 + r.IntN(24)
				require.NoError(t, c.StoreLogs(entriesOf(next, n, uint64(step), 0)))
				next += uint64(n)
			}
			for i := first - min(first, 3); i < next+3; i++ {
				var got, want raft.Log
				err, wantErr := c.GetLog(i, &got), store.InmemStore.GetLog(i, &want)
				if !errors.Is(err, wantErr) || got.Index != want.Index || got.Term != want.Term {
					t.Fatalf("seed %d, step %d: entry %d is %d of term %d (%v), want %d of term %d (%v)",
						seed, step, i, got.Index, got.Term, err, want.Index, want.Term, wantErr)
				}
			}
		}
	}
}

// The newest entries are read from memory while others go behind a snapshot, and no
// more of them are kept than the bytes allow.
func TestLogCache_KeepsTheNewestWithinItsBounds(t *testing.T) {
	store := &countingStore{InmemStore: raft.NewInmemStore()}
	c := newLogCache(store)
	const large = 1 << 20
	const kept = logCacheBytes / large
	require.NoError(t, errors.Join(c.StoreLogs(entriesOf(1, kept+10, 1, large)), c.DeleteRange(1, 20)))
	for i := uint64(21); i <= kept+10; i++ {
		require.NoError(t, c.GetLog(i, &raft.Log{}))
	}
	if store.reads != 0 || c.bytes != (kept-10)*large {
		t.Errorf("%d reads of the store, %d bytes kept", store.reads, c.bytes)
	}
	store.fail = errBroken
	if err := c.StoreLogs(entriesOf(kept+11, 1, 1, 0)); !errors.Is(err, errBroken) {
		t.Errorf("StoreLogs = %v", err)
	}
	if err := c.GetLog(kept+11, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that was not written: %v", err)
	}
}
