package messageformat

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// RegistryIsAway reports whether a format's error comes from a registry outage, and so may clear by itself.
func RegistryIsAway(err error) bool {
	return err != nil && !errors.As(err, new(*rows.Rejection)) && !errors.As(err, new(*rows.Mismatch)) && !errors.As(err, new(*budget.Excess))
}

// AwaitRegistry retries `call`, which uses a format, until the registry answers or ctx ends.
func AwaitRegistry(ctx context.Context, log *slog.Logger, call func() error) error {
	pause := backoff.New(100*time.Millisecond, 10*time.Second)
	for logged := (time.Time{}); ctx.Err() == nil; {
		err := call()
		if !RegistryIsAway(err) {
			return err
		}
		if time.Since(logged) > time.Minute && ctx.Err() == nil {
			log.Warn("waiting for the Schema Registry", "error", err)
			logged = time.Now()
		}
		if err := pause.Wait(ctx); err != nil {
			return err
		}
	}
	return ctx.Err()
}
