package exchange

import (
	"google.golang.org/protobuf/proto"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// kind is the type of a frame's content.
type kind uint8

const (
	records kind = iota
	barrier
	end
	finished
	mark
)

// frame is one message from a sender to a target. A frame must not be changed once it is sent, because a target on this node
// receives the frame itself and not a copy.
type frame struct {
	number     uint64
	kind       kind
	edge       uint32 // of records
	batch      *holdfastv1.OutputBatch
	checkpoint uint64 // of a barrier
	mark       watermark.Mark
	// `cost` is the number of bytes that a queue charges for the frame.
	cost int
	// `message` is the client's message that the frame came from, or nil.
	message *message
	// giveBack is set if the batch's values are lent, and no other frame has them. It does not travel to another node.
	giveBack func(values []byte)
}

// `way` identifies the sequence of frames from one sender to one target in one epoch. The frames are numbered consecutively.
type way struct{ epoch, sender, target uint64 }

// frameCost and recordCost are the overheads of a frame and of a record, in addition to keys and values.
const frameCost, recordCost = 512, 16

func costOf(b *holdfastv1.OutputBatch) int {
	return frameCost + recordCost*len(b.KeyLengths) + len(b.Keys) + len(b.Values) + originBytes(b)
}

// wireBytes returns an upper bound on the encoded size of a batch. The result is exact if the estimate exceeds the given limit.
func wireBytes(b *holdfastv1.OutputBatch, limit int) int {
	// Two lengths of at most 5 bytes, a timestamp of 10, and an origin of 15.
	if n := 35*len(b.KeyLengths) + len(b.Keys) + len(b.Values) + 64 + originBytes(b); n <= limit {
		return n
	}
	return proto.Size(b)
}

func (f *frame) wire(w way) *internalv1.ExchangeFrame {
	m := &internalv1.ExchangeFrame{Epoch: w.epoch, Sender: w.sender, Target: w.target, Number: f.number}
	switch f.kind {
	case records:
		m.Content = &internalv1.ExchangeFrame_Records{Records: &internalv1.ExchangeRecords{EdgeId: f.edge, Batch: f.batch}}
	case barrier:
		m.Content = &internalv1.ExchangeFrame_Barrier{Barrier: f.checkpoint}
	case end:
		m.Content = &internalv1.ExchangeFrame_End{End: true}
	case finished:
		m.Content = &internalv1.ExchangeFrame_Finished{Finished: true}
	case mark:
		newest, joinData := f.mark.LastTimesMs()
		m.Content = &internalv1.ExchangeFrame_Watermark{Watermark: &internalv1.ExchangeWatermark{
			TimeMs: f.mark.Time, DataTimeMs: f.mark.DataTimeMs(), Idle: f.mark.Idle, Settled: f.mark.Settled, Vacant: f.mark.Vacant, Loading: f.mark.Loading,
			NewestMs: newest, JoinDataTimeMs: joinData, Drained: f.mark.Drained, UncoveredCheckpointId: f.mark.Uncovered,
		}}
	}
	return m
}

// frameOf decodes a frame from another node. It returns nil if this release does not know the frame's content.
func frameOf(m *internalv1.ExchangeFrame) *frame {
	f := &frame{number: m.Number}
	switch c := m.Content.(type) {
	case *internalv1.ExchangeFrame_Records:
		f.edge, f.batch = c.Records.GetEdgeId(), c.Records.GetBatch()
		if f.batch == nil {
			f.batch = &holdfastv1.OutputBatch{}
		}
		f.cost = costOf(f.batch)
	case *internalv1.ExchangeFrame_Barrier:
		f.kind, f.checkpoint = barrier, c.Barrier
	case *internalv1.ExchangeFrame_End:
		f.kind = end
	case *internalv1.ExchangeFrame_Finished:
		f.kind = finished
	case *internalv1.ExchangeFrame_Watermark:
		w := c.Watermark
		f.kind, f.mark = mark, watermark.Mark{Time: w.GetTimeMs(), Idle: w.GetIdle(), Settled: w.GetSettled(), Vacant: w.GetVacant(), Loading: w.GetLoading()}
		if w != nil {
			f.mark.Drained, f.mark.Uncovered = w.Drained, w.UncoveredCheckpointId
			f.mark = f.mark.WithDataTimeMs(w.DataTimeMs).WithLastTimesMs(w.NewestMs, w.JoinDataTimeMs)
		}
	default:
		return nil
	}
	return f
}
