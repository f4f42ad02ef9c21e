package holdfast

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestCached_LoadsOnlyWhatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loaded := ""
		get := Cached(func(_ context.Context, key rune) (rune, error) {
			loaded += string(key)
			if key == '!' {
				return 0, io.EOF
			}
			return key + 1, nil
		}, 2, time.Minute)
		for _, key := range "abacab b!!" {
			if key == ' ' {
				time.Sleep(time.Minute) // of the bubble's clock
			} else if v, err := get(t.Context(), key); key == '!' != errors.Is(err, io.EOF) || err == nil && v != key+1 {
				t.Errorf("the key %c gave %c, %v", key, v, err)
			}
		}
		if want := "abcbb!!"; loaded != want {
			t.Errorf("loaded %q, want %q", loaded, want)
		}
	})
}

func TestCached_SharesACallButNotItsCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		get := Cached(func(ctx context.Context, _ string) (int32, error) {
			n := calls.Add(1)
			time.Sleep(time.Second)
			return n, ctx.Err()
		}, 1, time.Minute)
		first, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		all.Go(func() { _, _ = get(first, "k") })
		synctest.Wait()
		for range 10 {
			all.Go(func() {
				if n, err := get(t.Context(), "k"); n != 2 || err != nil {
					t.Errorf("got %d, %v, want the result of the second call", n, err)
				}
			})
		}
		synctest.Wait()
		cancel()
		all.Wait()
	})
}
