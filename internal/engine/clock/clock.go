// Package clock lets a test control the time that a program sees.
package clock

import (
	"context"
	"sync"
)

// Clock reports a time that a test controls, in ms since 1970.
type Clock struct {
	mu      sync.Mutex
	now     int64
	changed func()
}

// Now returns the clock's time.
func (c *Clock) Now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Advance moves the clock forward.
func (c *Clock) Advance(ms int64) {
	c.mu.Lock()
	c.now += ms
	changed := c.changed
	c.mu.Unlock()
	if changed != nil {
		changed()
	}
}

// Notify sets a function to call whenever the clock has advanced.
func (c *Clock) Notify(changed func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = changed
}

type key struct{}

// With returns a context that carries the clock.
func With(ctx context.Context, c *Clock) context.Context { return context.WithValue(ctx, key{}, c) }

// Of returns the clock of a context, or nil if the machine's clock applies.
func Of(ctx context.Context) *Clock {
	c, _ := ctx.Value(key{}).(*Clock)
	return c
}
