package slot

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSilence_EndsAStreamOnlyWhileItHasATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancelCause(t.Context())
		var s silence
		s.limit(ctx, 3000, end)
		for range 10 {
			<-time.After(2 * time.Second)
			s.heard()
		}
		s.limit(ctx, 0, end)
		<-time.After(time.Minute)
		if ctx.Err() != nil {
			t.Fatalf("the stream has ended: %v", context.Cause(ctx))
		}
		s.limit(ctx, 3000, end)
		<-time.After(4 * time.Second)
		if !errors.Is(context.Cause(ctx), errSilent) {
			t.Errorf("the stream of a silent node ends with %v", context.Cause(ctx))
		}
	})
}
