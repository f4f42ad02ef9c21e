package budget

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
)

func hold(t *testing.T, b *Budget, job string) *Buffer {
	_, u := b.Hold(t.Context(), job, Readers)
	t.Cleanup(u.Close)
	return u
}

func TestFit_BuffersShareAQuarterEqually(t *testing.T) {
	b := New("n", 4*9000)
	var all []*Buffer
	for range 8 {
		all = append(all, hold(t, b, "job"))
	}
	shares := make([]int64, len(all))
	for range 30 {
		for i, u := range all {
			shares[i] = u.Fit(1, 1<<30)
		}
		if held := b.Holdings()[0]; held.Use != Readers || held.Bytes > 9000 {
			t.Fatalf("got %v, want at most a quarter for readers", held)
		}
	}
	for _, share := range shares {
		if share < 950 || share > 1050 {
			t.Fatalf("got the shares %v, want a ninth of the quarter each", shares)
		}
	}
	if got := all[0].Fit(1, 10); got != 10 {
		t.Errorf("got %d, want no more than the 10 that were wanted", got)
	}
	b.Open("other", State).Set(b.Limit())
	if got := all[0].Fit(7, 1<<30); got != 7 {
		t.Errorf("got %d of a full budget, want the least 7", got)
	}
}

// Each reader grows in steps and holds what it has while it waits, which would deadlock a plain semaphore.
func TestAwait_ReadersThatGrowTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("n", 800)
		var held atomic.Int64
		grow := func(u *Buffer, bytes int64) {
			if err := u.Await(bytes); err != nil {
				t.Error(err)
			}
			if sum := held.Add(bytes); sum > 640+800/8 {
				t.Errorf("the readers hold %d bytes, want one large record and an eighth of the budget", sum)
			}
			time.Sleep(time.Second) // holds the memory while the other readers ask for theirs; synctest's clock takes no real time
		}
		var readers sync.WaitGroup
		for range 8 {
			ctx, first := b.Hold(t.Context(), "job", Readers)
			readers.Go(func() {
				defer first.Close()
				second := NewBuffer(ctx)
				for range 100 {
					grow(first, 40)
					grow(second, 600)
					held.Add(-640)
					first.Release()
					second.Release()
				}
			})
		}
		readers.Wait()
		if len(b.Holdings()) > 0 || len(b.Excesses()) > 0 {
			t.Errorf("%v is left, or a job was stopped", b.Holdings())
		}
	})
}

func TestAwait_StopsItsOwnJobIfTheRecordNeverFits(t *testing.T) {
	b := New("n", 1000)
	state, reader := b.Open("large", State), hold(t, b, "small")
	state.Set(600)
	require.NoError(t, reader.Await(400))
	e, ok := errors.AsType[*Excess](reader.Await(401))
	if !ok || e.Job != "small" || !strings.Contains(e.Error(), "one large record") || state.Err() != nil {
		t.Fatalf("got %v, and %v for the other job", e, state.Err())
	}
	if found := b.Excesses(); len(found) != 1 || found[0] != e || reader.Err() == nil {
		t.Errorf("the node got %v, want the excess", found)
	}
}

func TestAwait_EndsIfTheTurnDoesNotCome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New("n", 1000)
		slow := hold(t, b, "slow")
		require.NoError(t, slow.Await(500))
		require.NoError(t, hold(t, b, "modest").Await(100))

		ctx, cancel := context.WithCancel(t.Context())
		_, cancelled := b.Hold(ctx, "cancelled", Readers)
		cancel()
		if !errors.Is(cancelled.Await(500), context.Canceled) {
			t.Error("the wait outlived its context")
		}

		ended := make(chan error, 1)
		go func() { ended <- hold(t, b, "waiting").Await(500) }()
		for range 10 {
			time.Sleep(turnPatience / 2) // slow progress must not exhaust the other reader's patience; synctest's clock takes no real time
			require.NoError(t, slow.Await(500))
		}
		if len(ended) > 0 {
			t.Fatalf("got %v, but the reader with the turn made progress", <-ended)
		}
		if e, ok := errors.AsType[*Excess](<-ended); !ok || e.Job != "waiting" || !strings.Contains(e.Error(), "stalled") {
			t.Errorf("got %v, want an excess of the job that waited", e)
		}
		slow.Close()
		require.NoError(t, hold(t, b, "next").Await(500))
	})
}

func TestKeep_CountsLikeState(t *testing.T) {
	b := New("n", 1000)
	ctx, reader := b.Hold(t.Context(), "job", Readers)
	require.NoError(t, reader.Keep(600))
	if err := NewBuffer(ctx).Keep(600); err == nil || !strings.Contains(err.Error(), "mostly for readers") {
		t.Errorf("got %v, want an excess", err)
	}
	reader.Close()
	if b.Needed() != 0 {
		t.Errorf("%d bytes are left", b.Needed())
	}
}
