package reading

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// convoyReader reads batches of 1,000 records that cover 10 ms each. It waits on the fake clock of synctest.
type convoyReader struct {
	source   string
	from     int64 // 0: it has no backlog
	perBatch time.Duration
}

func (r convoyReader) read(ctx context.Context, c *Convoy) (batches int64) {
	m := c.join(r.source)
	defer m.leave()
	for ; ctx.Err() == nil; batches++ {
		if at := r.from + 10*batches; r.from == 0 {
			m.wait(ctx, 1000, 0, 0)
		} else {
			m.wait(ctx, 1000, at, at+9)
		}
		select {
		case <-time.After(r.perBatch):
		case <-ctx.Done():
		}
	}
	return batches
}

func TestConvoy_PaceOfAFastReader(t *testing.T) {
	const ms = time.Millisecond
	slow := convoyReader{"a", 1, 10 * ms}
	for name, c := range map[string]struct {
		fast, other convoyReader
		want        int64
	}{
		"stays beside a slower one":         {convoyReader{"a", 1, ms}, slow, 1000},
		"is slowed but not stopped far off": {convoyReader{"a", 1e9, ms}, slow, 750},
		"is free without a backlog":         {convoyReader{"a", 0, ms}, slow, 10_000},
		"is free of another source":         {convoyReader{"b", 1e9, ms}, slow, 10_000},
		"is free of one without a backlog":  {convoyReader{"a", 1e9, ms}, convoyReader{"a", 0, 10 * ms}, 10_000},
		"waits once for one that is stuck":  {convoyReader{"a", 1e9, ms}, convoyReader{"a", 1, 10 * time.Second}, 9950},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				var convoy Convoy
				var readers sync.WaitGroup
				var fast, other int64
				readers.Go(func() { fast = c.fast.read(ctx, &convoy) })
				readers.Go(func() { other = c.other.read(ctx, &convoy) })
				readers.Wait()
				if fast < c.want-5 || fast > c.want+5 {
					t.Errorf("the fast reader took %d batches, want about %d", fast, c.want)
				}
				if alone := int64(10 * time.Second / c.other.perBatch); other < alone-5 {
					t.Errorf("the other reader took %d batches, but %d when it is alone", other, alone)
				}
			})
		})
	}
}
