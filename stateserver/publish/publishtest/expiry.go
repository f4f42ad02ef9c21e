package publishtest

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
)

// `expired` checks that, after the brokers abort a slow transaction, that transaction's unit is published in a transaction with a
// longer timeout.
func (r Rig) expired(t *testing.T) {
	t.Parallel()
	l := r.Log(t, 1)
	l.Complete(t, Batch("a", 20, 20))
	p := Start(t, r.Servers, l, l.Assign(), Order{Point: crashpoint.OffsetsSent, Pauses: true}, "transaction.timeout.ms", "500")
	p.Reached()
	r.with(t, "the end of the transaction", func(ctx context.Context, client *kgo.Client) error {
		req := kmsg.NewPtrDescribeTransactionsRequest()
		req.TransactionalIDs = []string{l.ID}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if s := resp.TransactionStates[0].State; s == "Ongoing" || s == "PrepareAbort" || s == "PrepareEpochFence" {
			return fmt.Errorf("it is %s", s)
		}
		return nil
	})
	p.Release()
	l.AwaitPublished(t, 1)
	CheckOnce(t, r.Servers, l.Values(t, 1, 1), l.Topics...)
}

// `fight` runs two publishers that are both accepted by the log, and that keep fencing each other. They must make progress, and
// publish nothing twice.
func (r Rig) fight(t *testing.T) {
	t.Parallel()
	long := 2 * time.Second
	if d, err := time.ParseDuration(os.Getenv("HOLDFAST_TEST_FIGHT")); err == nil {
		long = d
	}
	l := r.Log(t, 2)
	first, second := l.Assign(), l.Assign()
	first.Trust()
	a := Start(t, r.Servers, l, first, Order{})
	b := Start(t, r.Servers, l, second, Order{})
	n, began, worst := uint64(0), time.Now(), time.Duration(0)
	for n < 20 || time.Since(began) < long {
		n++
		at := time.Now()
		l.Complete(t, Batch(fmt.Sprint("u", n), 5, 20))
		l.AwaitPublished(t, n)
		worst = max(worst, time.Since(at))
	}
	t.Logf("%d units in %s, the slowest in %s; epochs taken: %d and %d", n, time.Since(began).Round(time.Millisecond), worst.Round(time.Millisecond),
		a.Met(crashpoint.ProducerInitialized), b.Met(crashpoint.ProducerInitialized))
	await.Until(t, Patience, "the end of the units", func() bool { return len(l.State().Units) == 0 })
	CheckOnce(t, r.Servers, l.Values(t, 1, n), l.Topics...)
}
