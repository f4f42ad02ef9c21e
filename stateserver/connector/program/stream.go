package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// queue passes the batches of one operator's sinks to whichever of the operator's streams is free.
type queue struct {
	calls   chan call
	streams atomic.Int32
	// leftAt is when a stream last ended, or nil.
	leftAt atomic.Pointer[time.Time]
}

// `call` is a batch that is waiting for its answer. The answer is nil if the stream broke.
type call struct {
	batch   *simplev1.DeliverResponse
	timeout time.Duration
	answer  chan *simplev1.DeliverRequest
}

type stream = simplev1.DeliveryService_DeliverServer

// Deliver implements [simplev1.DeliveryServiceServer].
func (s *Sink) Deliver(stream stream) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	if first.Job == "" || first.OperatorUid == "" {
		return status.Error(codes.InvalidArgument, "the first message must name the job and the sink's uid")
	}
	q, release := s.queueOf(first.Job, first.OperatorUid)
	defer release()
	q.streams.Add(1)
	defer q.streams.Add(-1)
	defer func() { q.leftAt.Store(new(time.Now())) }()
	ctx, end := context.WithCancelCause(stream.Context())
	defer end(nil)
	answers := make(chan *simplev1.DeliverRequest)
	go func() { end(receive(ctx, stream, answers)) }()
	go func() {
		s.claim(ctx, first.Job, first.OperatorUid)
		end(status.Error(codes.Unavailable, "the node is stopping"))
	}()
	for ctx.Err() == nil {
		select {
		case c := <-q.calls:
			c.answer <- exchange(ctx, end, stream, c, answers)
		case <-answers:
			return status.Error(codes.InvalidArgument, "an answer came without a batch")
		case <-ctx.Done():
		}
	}
	if err := context.Cause(ctx); !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

func receive(ctx context.Context, stream stream, answers chan<- *simplev1.DeliverRequest) error {
	for {
		answer, err := stream.Recv()
		if err != nil {
			return err
		}
		select {
		case answers <- answer:
		case <-ctx.Done():
			return nil
		}
	}
}

// exchange sends a batch and returns its answer. If no answer comes, exchange ends the stream and returns nil.
func exchange(ctx context.Context, end func(error), stream stream, c call, answers <-chan *simplev1.DeliverRequest) *simplev1.DeliverRequest {
	timer := time.AfterFunc(c.timeout, func() {
		end(status.Errorf(codes.Unavailable, "the batch %s was not answered within %s", c.batch.Id, c.timeout))
	})
	defer timer.Stop()
	sent := make(chan error, 1)
	go func() { sent <- stream.Send(c.batch) }() // Send blocks if the program is frozen
	select {
	case err := <-sent:
		if err != nil {
			end(err)
		}
	case <-ctx.Done():
	}
	select {
	case answer := <-answers:
		return answer
	case <-ctx.Done():
		return nil
	}
}

// streamCheck is how often a batch that waits for a free stream checks that there still is a stream.
const streamCheck = 100 * time.Millisecond

// deliver sends a batch to the program and waits for the answer.
func (q *queue) deliver(ctx context.Context, batch *simplev1.DeliverResponse, timeout time.Duration) (*simplev1.DeliverRequest, error) {
	c := call{batch, timeout, make(chan *simplev1.DeliverRequest, 1)}
	for calls := q.calls; calls == nil || q.streams.Load() > 0; {
		select {
		case calls <- c:
			calls = nil
		case answer := <-c.answer:
			if answer == nil {
				return nil, fmt.Errorf("the program disconnected, or did not answer within %s", timeout)
			}
			return answer, nil
		case <-time.After(streamCheck):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, &publish.Problem{Message: "the output waits for a process of the job's program", Metadata: map[string]string{NoProgram: "true"}, Transient: true, Prompt: true}
}
