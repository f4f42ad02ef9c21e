package publish

import (
	"context"
	"math/rand/v2"
	"time"
)

// pause is a wait that doubles, spread by chance.
type pause struct{ first, next, most time.Duration }

func newPause(first, most time.Duration) *pause { return &pause{first, first, most} }

func (p *pause) reset() { p.next = p.first }

// wait waits between a half and the whole of the next length, and returns early only with
// the error of the context.
func (p *pause) wait(ctx context.Context) error {
	d := p.next/2 + rand.N(p.next/2+1)
	p.next = min(2*p.next, p.most)
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}
