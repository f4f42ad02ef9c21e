package sqljob

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/flinkunits"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcompute"
)

// takeDelegateTimeout removes the limit of a delegated statement from a job's settings, and returns it.
func takeDelegateTimeout(all map[string]string) (time.Duration, error) {
	text, given := all[delegateTimeoutKey]
	if !given {
		return pgcompute.DefaultTimeout, nil
	}
	delete(all, delegateTimeoutKey)
	timeout, err := flinkunits.ParseDuration(text)
	if err != nil || timeout < time.Millisecond || timeout > time.Hour {
		return 0, fmt.Errorf("%s must be a duration from 1 ms to 1 h, got %.40q", delegateTimeoutKey, text)
	}
	return timeout, nil
}

// authorizeDelegate checks that the job may use the database to which an operator delegates, if there is one.
func (x *submission) authorizeDelegate(ctx context.Context, planned *planv1.Operator) error {
	if planned.GetDelegate() == nil {
		return nil
	}
	return x.catalog.authorizeDatabase(ctx, planned.GetDelegate().GetDatabase().GetProperties(), false)
}
