package stream

import (
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `transfer` returns the progress of the held attempt's restore or upload, or nil if neither is running. The caller holds mu.
func (x *session) transfer() *internalv1.StreamTransfer {
	meter, checkpoint := x.hold.restore, uint64(0)
	if !x.hold.opening {
		on, ok := x.hold.state.(*hostState)
		if !ok {
			return nil
		}
		checkpoint, meter = on.state.Upload()
	}
	if meter == nil {
		return nil
	}
	r := meter.Read()
	return &internalv1.StreamTransfer{FencingToken: x.hold.token, Steps: r.Steps, Transfer: &holdfastv1.StateTransfer{
		UploadCheckpointId: checkpoint, Bytes: r.Bytes, TotalBytes: r.TotalBytes, Entries: r.Entries, ElapsedMs: uint64(r.Elapsed.Milliseconds()),
	}}
}
