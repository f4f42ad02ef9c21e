package job

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// deliveryPause is the pause before a stream for committed output is reopened. deliveryLogEvery limits how often the end of such a
// stream is logged.
const deliveryPause, deliveryLogEvery = 250 * time.Millisecond, 10 * time.Second

// `deliver` passes a sink's committed output to the sink's function until ctx ends (rule K17).
func (e *Environment) deliver(ctx context.Context, addresses *slot.Addresses, job string, n *chain.Node) {
	var logged time.Time
	for i := addresses.Home(e.ProcessID); ; i++ {
		address := addresses.At(i)
		err := e.deliverFrom(ctx, address, job, n)
		select {
		case <-ctx.Done():
			return
		case <-time.After(deliveryPause):
		}
		if time.Since(logged) > deliveryLogEvery {
			logged = time.Now()
			e.Log.Warn("no stream for committed output, trying again", "operator", n.UID, "address", address, "error", err)
		}
	}
}

// deliverFrom opens one stream to a node, and passes each batch from the stream to the sink's function.
func (e *Environment) deliverFrom(ctx context.Context, address, job string, n *chain.Node) error {
	conn, err := e.dial(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go leaveIfSilent(ctx, conn, cancel)
	stream, err := simplev1.NewDeliveryServiceClient(conn).Deliver(ctx)
	if err != nil {
		return err
	}
	for next := (&simplev1.DeliverRequest{Job: job, OperatorUid: n.UID}); ; {
		if err := stream.Send(next); err != nil && !errors.Is(err, io.EOF) { // after io.EOF, Recv returns the status
			return err
		}
		batch, err := stream.Recv()
		if err != nil {
			return err
		}
		if next = n.Sink.Deliver(ctx, batch); next.GetFailure() != "" {
			e.Log.Warn("a sink has failed, and gets its batch again", "operator", n.UID, "batch", batch.GetId(), "error", next.GetFailure())
		}
	}
}

// leaveIfSilent calls the function `leave` when a node stops answering. A stream for committed output has no heartbeats of its own.
func leaveIfSilent(ctx context.Context, conn *grpc.ClientConn, leave func()) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(connectTimeout):
		}
		asked, cancel := context.WithTimeout(ctx, 3*connectTimeout)
		_, err := healthv1.NewHealthClient(conn).Check(asked, &healthv1.HealthCheckRequest{})
		cancel()
		if status.Code(err) == codes.DeadlineExceeded {
			leave()
		}
	}
}
