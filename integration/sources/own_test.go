//go:build full

package sources

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

func TestCursorSource_FindsNewSplits(t *testing.T) {
	r := newRig(t)
	var splits atomic.Value
	splits.Store("a")
	r.env.SetParallelism(2)
	holdfast.FromCursorSource(r.env, "pages", holdfast.CursorSource[string]{
		Splits: func(context.Context) ([]string, error) { return strings.Fields(splits.Load().(string)), nil },
		Read: func(_ context.Context, split, cursor string, _ int) (holdfast.Page[string], error) {
			return holdfast.Page[string]{Values: []string{split + cursor}, Cursor: cursor + "+", End: cursor != ""}, nil
		},
		DiscoveryInterval: 50 * time.Millisecond,
	}).PrintTo(r.out)
	r.start()
	r.await("a", "a+")
	splits.Store("c a b")
	r.await("a", "a+", "b", "b+", "c", "c+")
}

func TestCursorSource_ACheckpointDoesNotWaitForARead(t *testing.T) {
	r := newRig(t)
	r.env.EnableCheckpointing(50 * time.Millisecond)
	r.env.SetParallelism(2)
	holdfast.FromCursorSource(r.env, "pages", holdfast.CursorSource[int]{Read: func(ctx context.Context, _, cursor string, _ int) (holdfast.Page[int], error) {
		if cursor != "" {
			<-ctx.Done()
		}
		return holdfast.Page[int]{Values: []int{1}, Cursor: "next"}, ctx.Err()
	}}).PrintTo(r.out)
	r.start()
	r.await("1")
	r.cluster.WaitCheckpoint(job, r.cluster.Completed(job)+1)
}

// The first calls return only when as many are under way as the capacity allows.
func TestK18_CallsAfterKeyedStateRunTogetherAndKeepTheirOrder(t *testing.T) {
	r := newRig(t)
	const capacity = 4
	counts := holdfast.MapWithState(holdfast.KeyBy(holdfast.FromElements(r.env, "list", make([]string, 500)...), strings.ToLower), "count",
		func(_ string, n *int) (int, error) { *n++; return *n, nil })
	var running atomic.Int32
	full, reach := context.WithCancel(t.Context())
	defer reach()
	holdfast.MapAsync(counts, "call", func(_ context.Context, n int) (int, error) {
		defer running.Add(-1)
		if now := running.Add(1); now > capacity {
			t.Errorf("%d calls are under way, want at most %d", now, capacity)
		} else if now == capacity {
			reach()
		}
		<-full.Done()
		return -n, nil
	}, holdfast.AsyncOptions{Capacity: capacity}).PrintTo(r.out)
	var want []string
	for i := range 500 {
		want = append(want, fmt.Sprint(-i-1))
	}
	r.finish(want...)
	r.contains(r.out, strings.Join(want, "\n"))
}

func TestK18_ATimeoutIsARecordThatFails(t *testing.T) {
	r := newRig(t)
	r.env.OnRecordError(holdfast.Skip())
	var mu sync.Mutex
	calls, errBusy, errLocked := map[string]int{}, errors.New("busy"), errors.New("locked")
	words := holdfast.FromElements(r.env, "list", "hangs", "fine", "busy twice", "busy", "panics", "wrong", "locked once", "last")
	holdfast.MapAsync(holdfast.KeyBy(words, strings.ToLower), "call", func(_ context.Context, w string) (string, error) {
		if w == "hangs" {
			<-t.Context().Done()
			return w, nil
		}
		mu.Lock()
		defer mu.Unlock()
		calls[w]++
		switch {
		case w == "panics":
			panic(w)
		case w == "wrong":
			return "", errors.New(w)
		case w == "busy", w == "busy twice" && calls[w] <= 2:
			return "", errBusy
		case w == "locked once" && calls[w] == 1:
			return "", errLocked
		}
		return w, nil
	}, holdfast.AsyncOptions{Timeout: 2 * time.Second, Retries: 2, Backoff: time.Millisecond, RetryIf: func(err error) bool { return errors.Is(err, errBusy) }}).
		OnRecordError(holdfast.Retry().If(func(err error) bool { return errors.Is(err, errLocked) })).PrintTo(r.out)
	r.finish("fine", "busy twice", "locked once", "last")
	r.contains(r.log, "timeout of 2s")
	r.contains(calls, "map[busy:3 busy twice:3 fine:1 last:1 locked once:2 panics:1 wrong:1]")
}
