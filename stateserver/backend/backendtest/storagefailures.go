package backendtest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/stateserver/backend"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// errStorage is the error that flaky returns.
var errStorage = errors.New("the storage does not answer")

// flaky is a storage whose n-th Create or Write fails, as do all later Commits. If there are fewer than n such calls, all Commits
// fail.
type flaky struct {
	*Files
	left atomic.Int64
}

func failAt(f *Files, n int64) *flaky {
	out := &flaky{Files: f}
	out.left.Store(n)
	return out
}

func (f *flaky) failed() error {
	if f.left.Add(-1) == 0 {
		return errStorage
	}
	return nil
}

// Create implements [backend.Files].
func (f *flaky) Create(ctx context.Context, name, format string, shared bool) (backend.Writer, error) {
	if err := f.failed(); err != nil {
		return nil, err
	}
	w, err := f.Files.Create(ctx, name, format, shared)
	return &flakyWriter{w, f}, err
}

type flakyWriter struct {
	backend.Writer
	f *flaky
}

// Write implements io.Writer.
func (w *flakyWriter) Write(b []byte) (int, error) {
	if err := w.f.failed(); err != nil {
		return 0, err
	}
	return w.Writer.Write(b)
}

// Commit implements [backend.Writer].
func (w *flakyWriter) Commit() (*holdfastv1.StateHandle, error) {
	w.Abort()
	return nil, errStorage
}

// churn rewrites a few hundred keys with larger values, and deletes and adds some, to make the state reclaim memory if it can.
func churn(t T, st backend.State, o *oracle, round int) {
	t.Helper()
	for part := range 8 {
		b := &batch{}
		for i := part; i < 800; i += 8 {
			key := fmt.Sprintf("churn-%d", i)
			if (i/8+round)%5 == 0 {
				b.remove(stateBytes, key)
			} else {
				b.put(stateBytes, key, fmt.Sprint(round, strings.Repeat("v", 100+20*round+i%40)))
			}
			if i%16 == part {
				b.put(stateOther, fmt.Sprintf("new-%d-%d", round, i), "x")
			}
			b.op(stateInt64, keyedstate.ByHash, keyedstate.OpAdd, key, number(int64(round)))
		}
		apply(t, st, o, b)
	}
}

// checkWriteAgain checks that a failed snapshot write can be retried, wherever the write failed. The retried snapshot must hold the
// state at the cut, even if the state has changed since. The next snapshot, which builds on the retried one, must be right too.
func checkWriteAgain(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	failing := []int64{1, 2, 3, 6, math.MaxInt64}
	if testing.Short() {
		failing = []int64{2, math.MaxInt64}
	}
	for _, incremental := range []bool{false, true} {
		files := NewFiles()
		o, st := newOracle(space()), open(t, n, space())
		churn(t, st, o, 0)
		base := &backend.Base{ID: 1, Handles: write(t, cut(t, st, 1), files, nil, incremental)}
		round := 1
		// The last snapshot fails only at its first Commit.
		for id, at := range failing {
			churn(t, st, o, round)
			when := fmt.Sprintf("storage failed at call %d, incremental %v", at, incremental)
			sn, then := cut(t, st, uint64(id)+2), o.clone()
			for range 2 {
				if _, err := sn.Write(t.Context(), failAt(files, at), base, incremental); !errors.Is(err, errStorage) {
					t.Fatalf("%s: Write says %v", when, err)
				}
				for range 3 {
					round++
					churn(t, st, o, round)
				}
			}
			base = &backend.Base{ID: uint64(id) + 2, Handles: write(t, sn, files, base, incremental)}
			then.expectSnapshot(t, n, files, base.Handles, when+", then written")
			round++
		}
		o.expect(t, st, "after snapshots that were written again")
		closeState(t, st)
	}
}

// checkAfterRestore checks that a restored state can be cut at once for any checkpoint, including 0 and the checkpoint that the
// state was restored from. The state must also allow a second cut for the same checkpoint, whether the first cut was written or
// aborted.
func checkAfterRestore(t T, f backend.Factory) {
	n := newNode(t, f)
	defer n.close()
	files := NewFiles()
	first, handles := chainOf(t, n, files)
	const restored = 4 // the last one of chainOf
	for _, id := range []uint64{0, restored, restored + 1} {
		for _, incremental := range []bool{false, true} {
			o, st := first.clone(), restore(t, n, space(), files, handles)
			apply(t, st, o, randomBatch(newRand(72+id), space(), 2000, 100))
			base := &backend.Base{ID: restored, Handles: handles}
			when := fmt.Sprintf("restored, then cut for checkpoint %d, incremental %v", id, incremental)
			o.expectSnapshot(t, n, files, write(t, cut(t, st, id), files, base, incremental), when)
			cut(t, st, id).Release()
			apply(t, st, o, (&batch{}).put(stateBytes, "after a cut that was given up", "v"))
			o.expectSnapshot(t, n, files, write(t, cut(t, st, id), files, nil, incremental), when+" again")
			closeState(t, st)
		}
	}
}
