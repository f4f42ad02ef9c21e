package publish

import (
	"context"
	"math/rand/v2"
	"time"
)

// Pause is a wait that doubles, spread by chance.
type Pause struct{ first, next, most time.Duration }

// NewPause returns a pause that starts at first and grows up to most.
func NewPause(first, most time.Duration) *Pause { return &Pause{first, first, most} }

func (p *Pause) reset() { p.next = p.first }

// Wait waits between a half and the whole of the next length, and returns early only with
// the error of the context.
func (p *Pause) Wait(ctx context.Context) error {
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
