package holdfast

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rowcodec"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// Committed is a batch of output whose checkpoint has completed. A redelivered batch has the same field values as before.
type Committed[T any] struct {
	// ID identifies the batch uniquely. Use it as an idempotency key.
	ID string
	// Sink identifies the sequence of batches that this batch belongs to. Within a sequence, Position increases from batch to
	// batch. A restore, a new version and a rescale each start a new sequence. To recognize repeated batches, store Sink and
	// Position in the transaction that writes the values.
	Sink     string
	Position uint64
	Values   []T
	// Timestamps holds the event time of each value, in milliseconds since 1970.
	Timestamps []int64

	offsets []int64
	reject  func(i int, reason string)
}

// ValueID returns a unique id for value i.
func (b Committed[T]) ValueID(i int) string {
	if b.offsets == nil { // the batch was created by a test
		return fmt.Sprintf("%s/%d", b.ID, i)
	}
	return fmt.Sprintf("%s/%d", b.ID, b.offsets[i])
}

// Reject reports that value i can never be written. If the function passed to [SinkCommitted] then returns nil, the job's action
// for failed records applies to that value. Reject is safe for concurrent use.
func (b Committed[T]) Reject(i int, reason string) {
	_ = b.Values[i]
	if b.reject != nil {
		b.reject(i, reason)
	}
}

// SinkCommitted passes the stream's values to `write` in batches, each after the checkpoint that covers the batch has completed.
// One process of the job gets all batches, one at a time and in order. A batch is redelivered until `write` returns nil, and may
// also be redelivered after a crash. To get each value exactly once, the target must recognize repeated batches by [Committed.ID].
//
// The cluster stores the values in the encoding of [ToRow], so `write` receives only their exported fields. The job takes a
// checkpoint every 10 seconds unless it sets an interval.
func SinkCommitted[T any](s *DataStream[T], uid string, write func(context.Context, Committed[T]) error) {
	g := s.stream.Graph
	if write == nil {
		g.Problem(fmt.Errorf("sink %q needs a function", uid))
	}
	chain.SinkTo(s.stream, uid, chain.ConnectorSink{Connector: chain.ProgramConnector, Target: uid}, ToRow[T])
	g.Nodes[len(g.Nodes)-1].Sink.Deliver = func(ctx context.Context, m *simplev1.DeliverResponse) *simplev1.DeliverRequest {
		rejections, err := chain.Recovered(func() ([]*simplev1.Rejection, error) { return deliver(ctx, m, write) })
		if err != nil {
			return &simplev1.DeliverRequest{Failure: shortReason(err.Error())}
		}
		return &simplev1.DeliverRequest{Rejections: rejections}
	}
}

// deliver calls the function `write` with one batch, and returns the values that `write` rejected.
func deliver[T any](ctx context.Context, m *simplev1.DeliverResponse, write func(context.Context, Committed[T]) error) ([]*simplev1.Rejection, error) {
	records := m.GetRecords()
	b := Committed[T]{ID: m.GetId(), Sink: m.GetSink(), Position: m.GetPosition(), Timestamps: records.GetTimestamps(), offsets: records.GetOffsets()}
	for i, row := range slot.Cells(records.GetValues(), int(records.GetCount())) {
		v, err := rowcodec.DecodePartial[T](row)
		if err != nil {
			return nil, fmt.Errorf("decode the value %s: %w", b.ValueID(i), err)
		}
		b.Values = append(b.Values, v)
	}
	var reasons sync.Map
	b.reject = func(i int, reason string) { reasons.Store(i, reason) }
	err := write(ctx, b)
	var rejections []*simplev1.Rejection
	for i := range b.Values {
		if reason, ok := reasons.Load(i); ok {
			rejections = append(rejections, &simplev1.Rejection{Index: uint32(i), Reason: shortReason(reason.(string))})
		}
	}
	return rejections, err
}

// shortReason turns text into a non-empty reason that fits into a message.
func shortReason(text string) string {
	return cmp.Or(strings.ToValidUTF8(text[:min(len(text), 500)], "?"), "no reason was given")
}
