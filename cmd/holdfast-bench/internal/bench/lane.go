package bench

import (
	"encoding/binary"
	"errors"
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// lane is a client for measuring throughput: it reuses its frames and has no working copy.
type lane struct {
	client
	acked      uint64 // the newest flush that is durable
	barrier    uint64 // the newest checkpoint that the host asked for
	put        *holdfastv1.FlushSection
	putMessage *holdfastv1.OperatorMessage
}

func newLane(c *cluster, job string) *lane {
	l := &lane{client: client{c: c, job: job}, put: &holdfastv1.FlushSection{}}
	l.putMessage = &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: &holdfastv1.Flush{Sections: []*holdfastv1.FlushSection{l.put}}}}
	return l
}

// receive takes one message.
func (l *lane) receive() error {
	m, err := l.stream.Recv()
	if err != nil {
		return fmt.Errorf("the stream of the measurement broke: %w", err)
	}
	switch x := m.GetMessage().(type) {
	case *holdfastv1.HostMessage_FlushAck:
		l.acked = x.FlushAck.ThroughSeq
	case *holdfastv1.HostMessage_Barrier:
		l.barrier = max(l.barrier, x.Barrier.CheckpointId)
	case *holdfastv1.HostMessage_Refused:
		return fmt.Errorf("a flush was refused: %s", x.Refused.GetError().GetMessage())
	case *holdfastv1.HostMessage_Revoke, *holdfastv1.HostMessage_JobEnded, *holdfastv1.HostMessage_GoAway, *holdfastv1.HostMessage_Fenced:
		return errors.New("the job of the measurement was ended or moved")
	}
	return nil
}

// settle waits until fewer than n flushes are in flight, or none with 1.
func (l *lane) settle(n uint64) error {
	for l.seq-l.acked >= n {
		if err := l.receive(); err != nil {
			return err
		}
	}
	return nil
}

func columns(lengths []uint32, packed []byte, batch []uint32) ([]uint32, []byte) {
	lengths, packed = lengths[:0], packed[:0]
	for _, k := range batch {
		lengths, packed = append(lengths, keyBytes), appendKey(packed, k)
	}
	return lengths, packed
}

// keyBytes and valueBytes are the sizes of what a lane writes.
const keyBytes, valueBytes = 16, 8

// appendKey appends the i-th key. Neighbours differ in the first bytes, so that no
// order of the batches helps a backend that keeps its keys in order.
func appendKey(dst []byte, i uint32) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(i)*0x9e3779b97f4a7c15)
	return binary.BigEndian.AppendUint64(dst, uint64(i))
}
