package sql

import (
	"cmp"
	"context"
	"errors"
	"os/signal"
	"syscall"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// printRows prints the rows of a bare SELECT, and removes its job in the end.
func (f *follower) printRows(ctx context.Context) error {
	signal.Ignore(syscall.SIGPIPE)       // the job must be removed also if the reader of a pipe has left
	if !signal.Ignored(syscall.SIGHUP) { // or if the terminal is closed
		var release context.CancelFunc
		ctx, release = signal.NotifyContext(ctx, syscall.SIGHUP)
		defer release()
	}
	out := newPrinter(f.App, f.answer)
	following, stop := context.WithCancelCause(ctx)
	received := make(chan struct{})
	bug.Go(func() {
		defer close(received)
		stop(f.receive(following, out))
	})
	err := f.follow(following)
	if err != nil && following.Err() != nil {
		err = context.Cause(following)
	}
	stop(nil)
	<-received
	if err == nil {
		err = out.end()
	}
	if errors.Is(err, syscall.EPIPE) {
		err = nil
	}
	return cmp.Or(err, f.remove(context.WithoutCancel(ctx)))
}

// receive takes the job's output until ctx ends. A batch that comes again is printed once.
func (f *follower) receive(ctx context.Context, out *printer) error {
	printed := map[string]uint64{}
	return f.cluster.Stream(ctx, func(ctx context.Context, conn grpc.ClientConnInterface) (read bool, _ error) {
		stream, err := simplev1.NewDeliveryServiceClient(conn).Deliver(ctx)
		if err != nil {
			return false, err
		}
		for next := (&simplev1.DeliverRequest{Job: f.answer.GetName(), OperatorUid: f.answer.GetOutputUid()}); ; next = new(simplev1.DeliverRequest) {
			_ = stream.Send(next) // Recv returns the status
			batch, err := stream.Recv()
			if err != nil {
				return read, err
			}
			read = true
			if batch.GetPosition() < printed[batch.GetSink()] {
				continue
			}
			printed[batch.GetSink()] = batch.GetPosition() + 1
			if err := out.take(batch.GetRecords().GetValues()); err != nil {
				return read, err
			}
		}
	})
}

// remove ends the job, and waits until its replication slot is dropped.
func (f *follower) remove(ctx context.Context) error {
	answer, _, err := trySubmit(ctx, f.cluster, &holdfastv1.SubmitSqlRequest{Name: f.answer.GetName(), Remove: true})
	for _, warning := range answer.GetWarnings() {
		f.Note("warning: %s", warning)
	}
	f.leavesNothing = err == nil && len(answer.GetWarnings()) == 0
	return err
}
