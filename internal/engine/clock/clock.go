// Package clock lets a test be the clock of a program.
package clock

import (
	"context"
	"sync"
)

// Clock shows the time that a test sets, in ms since 1970.
type Clock struct {
	mu      sync.Mutex
	now     int64
	changed func()
}

// Now is what it shows.
func (c *Clock) Now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Advance lets time pass.
func (c *Clock) Advance(ms int64) {
	c.mu.Lock()
	c.now += ms
	changed := c.changed
	c.mu.Unlock()
	if changed != nil {
		changed()
	}
}

// Notify sets what is called when time has passed.
func (c *Clock) Notify(changed func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = changed
}

type key struct{}

// With gives a context a clock.
func With(ctx context.Context, c *Clock) context.Context { return context.WithValue(ctx, key{}, c) }

// Of is the clock of a context, nil for that of the machine.
func Of(ctx context.Context) *Clock {
	c, _ := ctx.Value(key{}).(*Clock)
	return c
}
