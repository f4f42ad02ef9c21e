//go:build full

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/require"
)

// TestRecordThatKills: a process does not survive a record, and whoever starts it again has to do nothing else: after some
// deaths the record is a dead letter, and those after it are counted.
func TestRecordThatKills(t *testing.T) {
	for name, start := range orderPrograms {
		t.Run(name, func(t *testing.T) { passesOver(t, start, "kills") })
	}
}

// TestRecordThatKills_BehindAnEdge is the same where another subtask has read the record.
func TestRecordThatKills_BehindAnEdge(t *testing.T) {
	t.Setenv("HOLDFAST_PARALLELISM", "2")
	for name, start := range orderPrograms {
		t.Run(name, func(t *testing.T) { passesOver(t, start, "kills") })
	}
}

// TestRecordThatNeverReturns is the same for one that its function never returns from. Each end of an attempt takes a
// checkpoint that expires, and the time that the code has to return.
func TestRecordThatNeverReturns(t *testing.T) {
	t.Setenv("HOLDFAST_EXECUTION_CHECKPOINTING_TIMEOUT", "2 s")
	passesOver(t, startGoOrders, "hangs")
}

// passesOver writes four orders, one of which does something else than to be counted.
func passesOver(t *testing.T, start ordersProgram, does string) {
	b, c := sharedBroker(t), harness.Processes(t, harness.Options{})
	in, counts, dead := b.topic(1), b.topic(1), b.topic(1)
	var records []*kgo.Record
	for _, more := range []string{"", "", fmt.Sprintf(`,%q:true`, does), ""} {
		records = append(records, &kgo.Record{Topic: in, Value: []byte(`{"user":"u"` + more + `}`)})
	}
	ctx, cancel := limited()
	defer cancel()
	require.NoError(t, b.client.ProduceSync(ctx, records...).FirstErr())
	results, letters := map[string]int{}, map[string]int{}
	readers := []*kafka.Reader{kafka.Shared(t).Read(counts, 1, true), kafka.Shared(t).Read(dead, 1, true)}
	deaths, p := 0, start(t, c, b.address, in, counts, dead)
	err := harness.Soon(5*time.Minute, func() error {
		select {
		case <-p.Done():
			deaths++
			p = start(t, c, b.address, in, counts, dead)
		default:
		}
		readers[0].ToEnd(func(r *kgo.Record) { results[string(r.Value)]++ })
		readers[1].ToEnd(func(r *kgo.Record) { letters[letter(r)]++ })
		if results["(u,3)"] != 1 || len(letters) != 1 {
			return fmt.Errorf("after %d deaths the results are %v, the dead letters %v", deaths, results, letters)
		}
		return nil
	})
	require.NoError(t, err)
	for l := range letters {
		if !strings.Contains(l, in+"[0] 2 source") || len(results) != 3 {
			t.Errorf("the results are %v, the dead letter is %s", results, l)
		}
	}
	t.Logf("%d deaths", deaths)
}
