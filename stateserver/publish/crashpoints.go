package publish

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
)

// Hook is called at each crash point that a publisher reaches. If the hook returns an error, [Run] ends at once, as if the process
// had died there. Hooks are for tests within one process.
type Hook func(context.Context, crashpoint.Point) error

// ErrKilled wraps the error of a hook. A target does no cleanup after this error.
var ErrKilled = errors.New("the publisher ended at a crash point")

type hookKey struct{}

// WithHook returns a context in which [At] calls h.
func WithHook(ctx context.Context, h Hook) context.Context {
	return context.WithValue(ctx, hookKey{}, h)
}

// At reports that a publisher has reached a crash point.
func At(ctx context.Context, p crashpoint.Point) error {
	crashpoint.Hit(p)
	if hook, _ := ctx.Value(hookKey{}).(Hook); hook != nil {
		if err := hook(ctx, p); err != nil {
			return fmt.Errorf("%w, %s: %w", ErrKilled, p, err)
		}
	}
	return nil
}
