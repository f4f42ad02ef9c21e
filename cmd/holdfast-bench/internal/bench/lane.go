package bench

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// lane is a client for measuring throughput: it reuses its frames and has no working copy.
type lane struct {
	client
	acked      uint64 // the newest flush that is durable
	barrier    uint64 // the newest checkpoint that the host asked for
	counts     []uint64
	get        *holdfastv1.KeySection
	getMessage *holdfastv1.OperatorMessage
	put        *holdfastv1.FlushSection
	putMessage *holdfastv1.OperatorMessage
}

// laneWindow is how many flushes of a batch may be in flight; the protocol allows 64.
const laneWindow = 32

func newLane(c *cluster, job string) *lane {
	l := &lane{client: client{c: c, job: job}, get: &holdfastv1.KeySection{}, put: &holdfastv1.FlushSection{}}
	l.getMessage = &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Get{Get: &holdfastv1.Get{Sections: []*holdfastv1.KeySection{l.get}}}}
	l.putMessage = &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Flush{Flush: &holdfastv1.Flush{Sections: []*holdfastv1.FlushSection{l.put}}}}
	return l
}

// openLane submits a job and takes its one subtask, on a connection of its own.
func (c *cluster) openLane(ctx context.Context, address string, job *holdfastv1.JobSpec) (*lane, error) {
	conn, err := connect.Dial(address, c.cfg.Client)
	if err != nil {
		return nil, err
	}
	c.conns[job.Name] = conn
	l := newLane(c, job.Name)
	return l, l.start(ctx, conn, job)
}

// receive takes one message; values are nil unless it is a page of an answer.
func (l *lane) receive() (*holdfastv1.Values, error) {
	m, err := l.stream.Recv()
	if err != nil {
		return nil, fmt.Errorf("the stream of the measurement broke: %w", err)
	}
	switch x := m.GetMessage().(type) {
	case *holdfastv1.HostMessage_FlushAck:
		l.acked = x.FlushAck.ThroughSeq
	case *holdfastv1.HostMessage_Values:
		return x.Values, nil
	case *holdfastv1.HostMessage_Barrier:
		l.barrier = max(l.barrier, x.Barrier.CheckpointId)
	case *holdfastv1.HostMessage_Refused:
		return nil, fmt.Errorf("a flush was refused: %s", x.Refused.GetError().GetMessage())
	case *holdfastv1.HostMessage_Revoke, *holdfastv1.HostMessage_JobEnded, *holdfastv1.HostMessage_GoAway, *holdfastv1.HostMessage_Fenced:
		return nil, errors.New("the job of the measurement was ended or moved")
	}
	return nil, nil
}

// read returns the values of the keys of a batch. They are valid until the next call.
func (l *lane) read(batch []uint32) ([]uint64, error) {
	l.request++
	g := l.getMessage.GetGet()
	g.FencingToken, g.RequestId, l.get.StateId = l.assign.FencingToken, l.request, l.assign.StateIds[0].Id
	l.get.KeyLengths, l.get.Keys = columns(l.get.KeyLengths, l.get.Keys, batch)
	l.counts = l.counts[:0]
	err := l.send(l.getMessage)
	for page := (*holdfastv1.Values)(nil); err == nil && !page.GetLast(); {
		page, err = l.receive()
		l.counts = appendCounts(l.counts, page)
	}
	if err == nil && len(l.counts) != len(batch) {
		err = fmt.Errorf("a Get of %d keys was answered with %d values", len(batch), len(l.counts))
	}
	return l.counts, err
}

// count reads a batch, adds 1 to each value, and writes it. It does not wait for the flush to be durable.
func (l *lane) count(batch []uint32) error {
	counts, err := l.read(batch)
	if err != nil {
		return err
	}
	l.put.Values = l.put.Values[:0]
	for _, n := range counts {
		l.put.Values = binary.LittleEndian.AppendUint64(l.put.Values, n+1)
	}
	return l.write(batch)
}

// first writes 1 for each key of a batch that is not there yet.
func (l *lane) first(batch []uint32) error {
	l.get.KeyLengths, l.get.Keys = columns(l.get.KeyLengths, l.get.Keys, batch)
	l.put.Values = l.put.Values[:0]
	for range batch {
		l.put.Values = binary.LittleEndian.AppendUint64(l.put.Values, 1)
	}
	return l.write(batch)
}

// write sends the values for the keys of a batch, which are those of the last Get.
func (l *lane) write(batch []uint32) error {
	p := l.put
	p.KeyLengths, p.Keys = l.get.KeyLengths, l.get.Keys
	for len(p.Ops) < len(batch) {
		p.Ops, p.ValueLengths = append(p.Ops, byte(holdfastv1.FlushOp_FLUSH_OP_PUT)), append(p.ValueLengths, valueBytes)
	}
	p.Ops, p.ValueLengths = p.Ops[:len(batch)], p.ValueLengths[:len(batch)]
	l.seq++
	f := l.putMessage.GetFlush()
	f.FencingToken, f.Seq, p.StateId = l.assign.FencingToken, l.seq, l.assign.StateIds[0].Id
	if err := l.send(l.putMessage); err != nil {
		return err
	}
	return l.settle(laneWindow)
}

// settle waits until fewer than n flushes are in flight, or none with 1.
func (l *lane) settle(n uint64) error {
	for l.seq-l.acked >= n {
		if _, err := l.receive(); err != nil {
			return err
		}
	}
	return nil
}

// fill implements worker.
func (l *lane) fill(ctx context.Context, o *load) error {
	if err := o.each(ctx, l.first); err != nil {
		return err
	}
	return l.settle(1)
}

// run counts the batches of a load and waits for all acks.
func (l *lane) run(ctx context.Context, o *load) error {
	if err := o.each(ctx, l.count); err != nil {
		return err
	}
	return l.settle(1)
}

// check reads every key and compares it with its expected value.
func (l *lane) check(ctx context.Context, o *load) error {
	return o.everyKey(ctx, func(batch []uint32) error {
		counts, err := l.read(batch)
		for i := 0; err == nil && i < len(counts); i++ {
			err = o.check(batch[i], counts[i])
		}
		return err
	})
}

func columns(lengths []uint32, packed []byte, batch []uint32) ([]uint32, []byte) {
	lengths, packed = lengths[:0], packed[:0]
	for _, k := range batch {
		lengths, packed = append(lengths, keyBytes), appendKey(packed, k)
	}
	return lengths, packed
}
