package refcount

import (
	"errors"
	"sync"
	"testing"
)

// TestMap_OpensOnceAndClosesWithTheLast among users who come and go at once.
func TestMap_OpensOnceAndClosesWithTheLast(t *testing.T) {
	type thing struct{ open bool }
	var mu sync.Mutex
	opened, closed := 0, 0
	s := New(func(x *thing) {
		mu.Lock()
		defer mu.Unlock()
		x.open = false
		closed++
	})
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 200 {
				x, release, err := s.Get("k", func() (*thing, error) {
					mu.Lock()
					defer mu.Unlock()
					opened++
					return &thing{open: true}, nil
				})
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				if !x.open {
					t.Error("it was closed under a user")
				}
				mu.Unlock()
				release()
				release() // does no harm
			}
		})
	}
	wg.Wait()
	if opened != closed || opened == 0 || len(s.open) != 0 {
		t.Errorf("opened %d times, closed %d times, %d left", opened, closed, len(s.open))
	}
	away := errors.New("away")
	if _, _, err := s.Get("k", func() (*thing, error) { return nil, away }); !errors.Is(err, away) {
		t.Errorf("got %v", err)
	}
	if _, release, err := s.Get("k", func() (*thing, error) { return &thing{open: true}, nil }); err != nil {
		t.Errorf("behind one that failed: %v", err)
	} else {
		release()
	}
}
