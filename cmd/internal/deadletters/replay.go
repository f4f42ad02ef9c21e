package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// A transaction is committed once it reaches this many letters or bytes.
const batchLetters, batchBytes = 1000, 8 << 20

// Replay replays the letters that are ready. It calls `done` for each selected letter, with the status that the letter had before
// the replay. For a ready letter, that call comes after the copy is committed. Replay is safe to repeat, even after an error.
func (j *Job) Replay(ctx context.Context, done func(Letter)) error {
	return j.eachTopic(func(t topic) error {
		client, err := j.producer(t)
		if err != nil {
			return err
		}
		defer client.Close()
		r := &copier{client: client, job: j, from: t, originals: newOriginals(j.properties(t)), done: done}
		if err := r.begin(ctx); err != nil {
			return err
		}
		replayed, err := j.readReceipts(ctx, t) // a broker that does not know their topic must not pass for "none"
		if err != nil {
			return err
		}
		if err := j.readLetters(ctx, t, replayed, func(l Letter) error { return r.add(ctx, l) }); err != nil {
			return err
		}
		return r.commit(ctx)
	})
}

func (j *Job) producer(t topic) (*kgo.Client, error) {
	p := j.properties(t)
	p["partitioner"], p["message.max.bytes"] = kafkaconf.DefaultPartitioner, cmp.Or(p["message.max.bytes"], "1048576")
	opts, _, err := kafkaconf.Producer(p)
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(append(opts, kgo.TransactionalID("holdfast-replay-"+t.name))...)
}

// copier copies the letters of one topic.
type copier struct {
	client    *kgo.Client
	from      topic
	job       *Job
	originals *originals
	done      func(Letter)
	batch     []Letter
	records   []*kgo.Record // a copy and a receipt for each letter of the batch
	bytes     int
}

// `begin` creates the receipts topic if it is missing, and fences other replays (D2).
func (r *copier) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, kafkaWait)
	defer cancel()
	admin, receipts := kadm.NewClient(r.client), r.from.receipts()
	topics, err := admin.ListTopics(ctx, receipts)
	if err == nil && !topics.Has(receipts) {
		_, err = admin.CreateTopic(ctx, 1, -1, map[string]*string{"cleanup.policy": new("delete"), "retention.ms": new("-1"), "retention.bytes": new("-1")}, receipts)
	}
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("find or create the topic %q for receipts: %w", receipts, err)
	}
	if _, _, err := r.client.ProducerID(ctx); err != nil {
		return fmt.Errorf("start a transactional producer: %w", err)
	}
	for { // a new topic takes a moment to reach all brokers
		if _, err := endOffsets(ctx, admin, receipts); !errors.Is(err, errNoTopic) && !kerr.IsRetriable(err) || ctx.Err() != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (r *copier) add(ctx context.Context, l Letter) (err error) {
	failed := l.Record
	if l.Status == Ready && decodes(r.job.sourceOf(cmp.Or(r.job.To, l.Origin().Topic))) {
		if failed, err = r.originals.read(ctx, *l.Origin()); errors.Is(err, errGone) {
			l.Status, l.Reason = Unreplayable, "the source has a format, and its topic no longer has the original record"
		} else if err != nil {
			return fmt.Errorf("read the original record %s: %w", l.Origin(), err)
		}
	}
	if l.Status != Ready {
		r.done(l)
		return nil
	}
	receipt := &kgo.Record{Topic: r.from.receipts(), Key: fmt.Appendf(nil, "%x", l.receipt()), Value: fmt.Appendf(nil, "%s %s", l.Header("job"), l.Origin())}
	r.records = append(r.records, l.copyOf(failed, r.job.To, r.job.description.GetReadings()), receipt)
	r.batch, r.bytes = append(r.batch, l), r.bytes+len(failed.Key)+len(failed.Value)
	if len(r.batch) < batchLetters && r.bytes < batchBytes {
		return nil
	}
	return r.commit(ctx)
}

// commit writes the batch's record copies together with the receipts for those copies (D1).
func (r *copier) commit(ctx context.Context) error {
	switch err := r.transact(ctx, r.records); {
	case errors.Is(err, kerr.ProducerFenced), errors.Is(err, kerr.InvalidProducerEpoch):
		return fmt.Errorf("another replay has taken over: %w", err)
	case err != nil:
		return fmt.Errorf("write the records: %w", err)
	}
	for _, l := range r.batch {
		r.done(l)
	}
	r.batch, r.records, r.bytes = nil, nil, 0
	return nil
}

// `transact` writes the records in one transaction. It ends the transaction even if ctx is canceled, because an open transaction
// stalls the job's source until the transaction times out.
func (r *copier) transact(ctx context.Context, records []*kgo.Record) error {
	if len(records) == 0 || ctx.Err() != nil {
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), kafkaWait)
	defer cancel()
	if err := r.client.BeginTransaction(); err != nil {
		return err
	}
	first := kgo.AbortingFirstErrPromise(r.client)
	for _, record := range records {
		r.client.Produce(ctx, record, first.Promise())
	}
	if err := r.client.Flush(ctx); err != nil { // unlike ProduceSync, Flush gives up on a broker that never answers
		return err
	}
	err := first.Err()
	return cmp.Or(err, r.client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)))
}
