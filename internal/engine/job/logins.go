package job

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// lendEvery is how often a program lends its logins again, for nodes that have restarted and for tokens that expire.
const lendEvery = 10 * time.Second

// `logins` returns the current logins of the sinks that the nodes write with secrets of the program.
func (e *Environment) logins(ctx context.Context) (all []*holdfastv1.Login, _ error) {
	for _, n := range e.Nodes {
		lender, ok := n.SinkConnector().(sink.Lender)
		if !ok {
			continue
		}
		secrets, err := lender.Secrets(ctx, e.onNode == nil) // a node never reads its own files for a program
		if err != nil {
			err = fmt.Errorf("the login of the sink %q: %w", n.UID, err)
			if errors.Is(err, sink.ErrPermanent) {
				return nil, &programError{err}
			}
			return nil, err
		}
		if len(secrets) > 0 {
			spec, _ := n.SinkConnector().Spec() // it was checked with the job
			all = append(all, &holdfastv1.Login{Properties: spec.Properties, Secrets: secrets})
		}
	}
	return all, nil
}

// lendLogins sends the logins to the nodes at once, and renews them until ctx ends.
func (e *Environment) lendLogins(ctx context.Context, addresses *slot.Addresses, r *holdfastv1.LendLoginsRequest) {
	var logged time.Time
	warn := func(err error) {
		if ctx.Err() == nil && time.Since(logged) > time.Minute {
			logged = time.Now()
			e.Log.Warn("the nodes have not got the current logins of the sinks; trying again", "error", err)
		}
	}
	for i := 0; ; {
		err := e.lendTo(ctx, addresses.At(i), r)
		pause := lendEvery
		if err != nil {
			i, pause = i+1, time.Second
		}
		if err != nil && !mayTryAgain(err) { // the slots report nodes that do not answer
			warn(err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		if renewed, err := e.logins(ctx); err != nil {
			warn(err)
		} else {
			r.Logins = renewed
		}
	}
}

func (e *Environment) lendTo(ctx context.Context, address string, r *holdfastv1.LendLoginsRequest) error {
	conn, err := e.dial(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, submitTimeout)
	defer cancel()
	_, err = holdfastv1.NewJobServiceClient(conn).LendLogins(ctx, r)
	return err
}
