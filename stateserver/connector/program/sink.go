// Package program is the connector that hands committed output to a function of the job's program (rule K17).
package program

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/holdfast-io/holdfast/internal/refcount"
	"github.com/holdfast-io/holdfast/internal/settings"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// Settings are the properties of the sink.
type Settings struct {
	Timeout time.Duration `key:"timeout" default:"10 min" min:"100 ms" doc:"How long the function may take for one batch. After that, the batch is sent again."`
}

// NoProgram is set in the metadata of a sink's problem if the program has no stream to the sink's publisher.
const NoProgram = "no_program"

// Sink implements [connector.Sink] and the delivery service.
type Sink struct {
	simplev1.UnimplementedDeliveryServiceServer
	claim  func(ctx context.Context, jobName, operatorUID string)
	queues refcount.Map[*queue]
}

// NewSink returns the connector. The connector calls `claim` for each stream from a program. `claim` moves that stream's sinks to
// this node, and runs until the stream closes.
func NewSink(claim func(ctx context.Context, jobName, operatorUID string)) *Sink {
	return &Sink{claim: claim, queues: refcount.New(func(*queue) {})}
}

// Settings implements [connector.Sink].
func (*Sink) Settings() []any { return []any{&Settings{}} }

// Check implements [connector.Sink].
func (*Sink) Check(spec connector.Spec, _ *connector.Env) ([]connector.Place, error) {
	return nil, settings.Fill(spec.Properties, &Settings{})
}

// Open implements [connector.Sink].
func (s *Sink) Open(_ context.Context, a connector.Assignment, spec connector.Spec, _ *connector.Env) (publish.Target, error) {
	t := &target{id: a.SinkID}
	if err := settings.Fill(spec.Properties, &t.settings); err != nil {
		return nil, err
	}
	t.queue, t.release = s.queueOf(a.JobName, a.OperatorUID)
	return t, nil
}

func (s *Sink) queueOf(jobName, operatorUID string) (q *queue, release func()) {
	q, release, _ = s.queues.Get(fmt.Sprintf("%q%q", jobName, operatorUID), func() (*queue, error) { return &queue{calls: make(chan call)}, nil })
	return q, release
}

// ConnectedAt returns when a program was last connected to this node for the output of an operator. That is the present time while one
// is connected. It is zero if none has been since the node took the sink.
func (s *Sink) ConnectedAt(jobName, operatorUID string) time.Time {
	q, release := s.queueOf(jobName, operatorUID)
	defer release()
	if q.streams.Load() > 0 {
		return time.Now()
	}
	return *cmp.Or(q.leftAt.Load(), new(time.Time))
}
