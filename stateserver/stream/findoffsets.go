package stream

import (
	"context"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// firstSought is the first request id that FindOffsets uses. The value is large so that these ids do not collide with the request
// ids of split discovery, which count from 1.
const firstSought = 1 << 32

// FindOffsets asks a connected process for the offsets at which a source continues after `holdfast seek`. The process need not be running the
// source: a standby, or a process of a suspended job, answers too.
func (h *Sessions) FindOffsets(ctx context.Context, r *internalv1.FindOffsetsRequest) (*internalv1.FindOffsetsResponse, error) {
	x := h.withSource(r.JobId, r.OperatorUid)
	if x == nil {
		return &internalv1.FindOffsetsResponse{Absent: true}, nil
	}
	answer := make(chan *holdfastv1.SplitsFound, 1)
	x.mu.Lock()
	if x.sought == nil {
		x.sought = map[uint64]chan<- *holdfastv1.SplitsFound{}
	}
	x.soughtCount++
	id := firstSought + x.soughtCount
	x.sought[id] = answer
	x.push(&holdfastv1.HostMessage{Message: &holdfastv1.HostMessage_DiscoverSplits{DiscoverSplits: &holdfastv1.DiscoverSplits{
		OperatorUid: r.OperatorUid, ResolveOffsets: true, RequestId: id, Sought: r.To}}})
	x.mu.Unlock()
	defer func() {
		x.mu.Lock()
		delete(x.sought, id)
		x.mu.Unlock()
	}()
	select {
	case found := <-answer:
		coordinator.FillSplits(found.Splits)
		return &internalv1.FindOffsetsResponse{Found: found}, nil
	case <-x.ctx.Done():
		return nil, failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_OPERATOR_LOST, "the process that was asked for the offsets is gone; try again"))
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// withSource returns a stream of the given job whose process has the source `uid`. It returns nil if this node has no such stream.
func (h *Sessions) withSource(job, uid string) *session {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, x := range h.byID {
		if x.jobID == job && slices.Contains(x.hello.OperatorUids, uid) {
			return x
		}
	}
	return nil
}

// onSought handles the answer to FindOffsets. The caller holds mu.
func (x *session) onSought(f *holdfastv1.SplitsFound) {
	if answer := x.sought[f.RequestId]; answer != nil {
		delete(x.sought, f.RequestId)
		answer <- f
	}
}
