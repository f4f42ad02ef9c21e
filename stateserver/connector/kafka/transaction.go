package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// errUnstable: an offset of the group belongs to a transaction that is not finished.
var errUnstable = errors.New("the marker belongs to a transaction that is not finished")

// producer is one epoch of a sink id, with at most one transaction.
type producer struct {
	*coordinators
	pid     int64
	epoch   int16
	timeout time.Duration
	// began is when the transaction may have begun; zero: it has not.
	began time.Time
	// ended: it was committed, or its commit was sent.
	ended bool
	// unanswered: a request that writes in the transaction may still be on its way.
	unanswered atomic.Bool
	// sequences are the next ones by partition.
	sequences map[topicPartition]int32
	added     map[topicPartition]bool
}

type topicPartition struct {
	topic     int // index into the sink's topics
	partition int32
}

// initProducer takes a new epoch (E8). It waits until what an earlier one has decided is
// finished, and aborts what that has not.
func (k *coordinators) initProducer(ctx context.Context, timeout time.Duration) (*producer, error) {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = &k.id
	req.TransactionTimeoutMillis = int32(min(timeout.Milliseconds(), math.MaxInt32))
	req.ProducerID, req.ProducerEpoch = -1, -1
	resp, err := k.request(ctx, txnCoordinator, req, func(r kmsg.Response) int16 {
		return r.(*kmsg.InitProducerIDResponse).ErrorCode
	})
	if err != nil {
		return nil, err
	}
	r := resp.(*kmsg.InitProducerIDResponse)
	return &producer{
		coordinators: k, pid: r.ProducerID, epoch: r.ProducerEpoch, timeout: timeout,
		sequences: map[topicPartition]int32{}, added: map[topicPartition]bool{},
	}, nil
}

// readMarker reads the offset that the group has committed. One whose transaction is decided
// and not finished is an error, and not read as if it had not been committed (E9).
func (k *coordinators) readMarker(ctx context.Context, topic string) (publish.Found, error) {
	t := kmsg.NewOffsetFetchRequestTopic()
	t.Topic, t.Partitions = topic, []int32{0}
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Topics, req.RequireStable = k.id, append(req.Topics, t), true
	resp, err := k.request(ctx, groupCoordinator, req, func(r kmsg.Response) int16 {
		return r.(*kmsg.OffsetFetchResponse).ErrorCode
	})
	if errors.Is(err, kerr.GroupIDNotFound) {
		return publish.Found{}, nil // some brokers say so where others answer without an offset
	}
	if err != nil {
		return publish.Found{}, inTopic(err, topic)
	}
	r := resp.(*kmsg.OffsetFetchResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return publish.Found{}, &stepError{step: "OffsetFetch", id: k.id, topic: topic, err: errors.New("the answer has no such partition")}
	}
	part := r.Topics[0].Partitions[0]
	switch err := kerr.ErrorForCode(part.ErrorCode); {
	case errors.Is(err, kerr.UnstableOffsetCommit):
		return publish.Found{}, errUnstable
	case err != nil:
		return publish.Found{}, &stepError{step: "OffsetFetch", id: k.id, topic: topic, err: err}
	case part.Offset < 0:
		return publish.Found{}, nil
	}
	metadata := ""
	if part.Metadata != nil {
		metadata = *part.Metadata
	}
	m, err := publish.ParseMarker(k.id, part.Offset, metadata)
	if err != nil {
		return publish.Found{Doubt: fmt.Errorf("the marker's offset does not belong to this sink: %w", err)}, nil
	}
	return publish.Found{Marker: &m}, nil
}

// newestMarker returns the one that counts where a sink has had several first topics: that of the last transaction, whichever
// topic was the first one then.
func (p *target) newestMarker(ctx context.Context, s publish.Sequence) (newest publish.Found, err error) {
	for _, topic := range append([]string{p.topics[0]}, s.MarkerTopics...) {
		f, err := p.readMarker(ctx, topic)
		switch {
		case err != nil, f.Doubt != nil:
			return f, err
		case newest.Marker == nil, f.Marker != nil && (f.Marker.Closed || f.Marker.N > newest.Marker.N && !newest.Marker.Closed):
			newest = f
		}
	}
	return newest, nil
}

// begin notes when the time of the transaction began to run, at the latest.
func (p *producer) begin() {
	if p.began.IsZero() {
		p.began = time.Now()
	}
}

// addPartitions makes partitions part of the transaction.
func (p *producer) addPartitions(ctx context.Context, topics []string, parts []topicPartition) error {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.id, p.pid, p.epoch
	for _, tp := range parts {
		i := len(req.Topics) - 1
		if i < 0 || req.Topics[i].Topic != topics[tp.topic] {
			t := kmsg.NewAddPartitionsToTxnRequestTopic()
			t.Topic = topics[tp.topic]
			req.Topics = append(req.Topics, t)
			i++
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, tp.partition)
	}
	p.begin()
	var topic string
	_, err := p.request(ctx, txnCoordinator, req, func(r kmsg.Response) (code int16) {
		topic, code = worst(r.(*kmsg.AddPartitionsToTxnResponse))
		return code
	})
	if err != nil {
		return inTopic(err, topic)
	}
	for _, tp := range parts {
		p.added[tp] = true
	}
	return nil
}

// worst returns the error that says why partitions were not added: OPERATION_NOT_ATTEMPTED
// only says that another one has such an error.
func worst(r *kmsg.AddPartitionsToTxnResponse) (topic string, code int16) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 && (code == 0 || code == kerr.OperationNotAttempted.Code) {
				topic, code = t.Topic, p.ErrorCode
			}
		}
	}
	return topic, code
}

// addGroup makes the group of the marker part of the transaction.
func (p *producer) addGroup(ctx context.Context) error {
	p.begin()
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = p.id, p.pid, p.epoch, p.id
	_, err := p.request(ctx, txnCoordinator, req, func(r kmsg.Response) int16 {
		return r.(*kmsg.AddOffsetsToTxnResponse).ErrorCode
	})
	return err
}

// wake begins a transaction that has the group in it and nothing else. The next epoch aborts it,
// and the mark of that is written to the partition where the offsets of the group are.
//
// That wakes a coordinator which sleeps. One of Kafka 4 that was elected a moment ago may miss that
// what it has loaded is replicated. It then keeps everyone who insists on stable offsets waiting,
// and after offsets.commit.timeout.ms tells them NOT_COORDINATOR, until something is written there:
// see DESIGN.md.
func (p *producer) wake(ctx context.Context) error { return p.addGroup(ctx) }

// writeMarker puts the marker into the transaction.
func (p *producer) writeMarker(ctx context.Context, topic string, m publish.Marker) error {
	if err := p.addGroup(ctx); err != nil {
		return err
	}
	part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	part.Partition, part.Offset, part.Metadata = 0, int64(m.N), kmsg.StringPtr(m.Text(p.id))
	t := kmsg.NewTxnOffsetCommitRequestTopic()
	t.Topic, t.Partitions = topic, append(t.Partitions, part)
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch = p.id, p.id, p.pid, p.epoch
	req.Topics = append(req.Topics, t)
	_, err := p.request(ctx, groupCoordinator, req, func(r kmsg.Response) int16 {
		resp := r.(*kmsg.TxnOffsetCommitResponse)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return kerr.UnknownServerError.Code
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	})
	p.answer(err)
	return inTopic(err, topic)
}

// answer notes whether a broker has answered a request that writes.
func (p *producer) answer(err error) {
	var code *kerr.Error
	if err != nil && !errors.As(err, &code) {
		p.unanswered.Store(true)
	}
}

// commit ends the transaction. Whatever the error is, it may be committed.
func (p *producer) commit(ctx context.Context) error {
	p.ended = true
	return p.end(ctx, true)
}

// abort lets readers go on early, where it can. The next epoch aborts it in any case, and
// fences what is still on its way: behind an abort under its own epoch that would be part of
// the next transaction, with brokers that do not verify it (before KIP-890).
func (p *producer) abort(ctx context.Context) {
	if p.began.IsZero() || p.ended || p.unanswered.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_ = p.end(ctx, false) // see above
}

// abortTimeout bounds how long an end waits for a broker that may be gone.
const abortTimeout = 2 * time.Second

func (p *producer) end(ctx context.Context, commit bool) error {
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = p.id, p.pid, p.epoch, commit
	_, err := p.request(ctx, txnCoordinator, req, func(r kmsg.Response) int16 {
		return r.(*kmsg.EndTxnResponse).ErrorCode
	})
	return err
}

// begin takes the epoch first, and then reads the marker (E8): what a zombie has committed
// before the epoch was taken is in it, and afterwards it commits nothing.
// A marker that is not stable ends the round: only a new epoch ends the transaction of a
// zombie (E9).
func (p *target) begin(ctx context.Context, s publish.Sequence) (*producer, publish.Found, error) {
	producer, err := p.newProducer(ctx)
	if err != nil {
		return nil, publish.Found{}, err
	}
	f, err := p.newestMarker(ctx, s)
	if errors.Is(err, kerr.NotCoordinator) {
		if err := producer.wake(ctx); err != nil {
			p.log.Info("the coordinator of the sink's group did not answer", "err", err)
		}
	}
	return producer, f, err
}

// newProducer takes a new epoch with a time-out that the brokers allow.
func (p *target) newProducer(ctx context.Context) (*producer, error) {
	for {
		producer, err := p.initProducer(ctx, p.timeout.now)
		if errors.Is(err, kerr.InvalidTransactionTimeout) && p.timeout.now > time.Millisecond {
			p.timeout.invalid()
			continue
		}
		if err != nil {
			return nil, err
		}
		p.timeout.accepted()
		return producer, p.c.at(ctx, crashpoint.ProducerInitialized)
	}
}
