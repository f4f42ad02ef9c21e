package deadletters

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/prototext"

	"github.com/holdfast-io/holdfast/internal/engine/replay"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// shop has a keyed operator with state, and two operators after it. The last checkpoint is at offset 5000 of orders[1].
const shop = `summary {name: "shop"}
	subtasks {operator_uid: "in" positions {topic: "orders" partition: 1 next_offset: 5000}}
	spec {
		checkpoint {interval_ms: 1000}
		operators {uid: "in" parallelism: 1 source {connector: "kafka" topics: "orders" topics: "retries" BROKERS}}
		operators {uid: "sum" parallelism: 1 states {name: "sum"} inputs {operator_uid: "in" partitioning: PARTITIONING_HASH}}
		operators {uid: "format" parallelism: 1 inputs {operator_uid: "sum" partitioning: PARTITIONING_FORWARD}}
		operators {uid: "rank" parallelism: 1 inputs {operator_uid: "format" partitioning: PARTITIONING_HASH}}
		operators {uid: "in-dead-letters" parallelism: 1 inputs {operator_uid: "in" partitioning: PARTITIONING_FORWARD} sink {connector: "kafka" topics: "failed" BROKERS}}
	}`

type rig struct {
	t       *testing.T
	brokers string
	client  *kgo.Client
	job     *holdfastv1.JobDescription
	newest  *holdfastv1.Checkpoint
}

func startRig(t *testing.T) *rig {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(2, "orders", "retries", "failed"))
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	r := &rig{t: t, brokers: broker.ListenAddrs()[0], job: &holdfastv1.JobDescription{}}
	r.client, err = kgo.NewClient(kgo.SeedBrokers(r.brokers), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(r.client.Close)
	require.NoError(t, prototext.Unmarshal([]byte(strings.ReplaceAll(shop, "BROKERS", fmt.Sprintf(`properties {key: "bootstrap.servers" value: %q}`, r.brokers))), r.job))
	return r
}

// letter returns the letter of a record of orders[1] whose key is its offset. changes are names and values of headers.
func letter(offset int, changes ...string) *kgo.Record {
	r := &kgo.Record{Topic: "failed", Key: fmt.Append(nil, offset), Timestamp: time.UnixMilli(1000), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}}}
	for h := range slices.Chunk(append(changes, "job", "shop", "operator", "in", "topic", "orders", "partition", "1", "offset", fmt.Sprint(offset)), 2) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "__holdfast.errors." + h[0], Value: []byte(h[1])})
	}
	return r
}

func (r *rig) write(letters ...*kgo.Record) {
	require.NoError(r.t, r.client.ProduceSync(r.t.Context(), letters...).FirstErr())
}

func (r *rig) open(o Options) *Job {
	j, err := Of(r.job, r.newest, o)
	require.NoError(r.t, err)
	return j
}

// replay returns the key and the status of each letter.
func (r *rig) replay(o Options) string {
	var all []string
	require.NoError(r.t, r.open(o).Replay(r.t.Context(), func(l Letter) { all = append(all, fmt.Sprintf("%s:%s", l.Key, l.Status)) }))
	return strings.Join(slices.Sorted(slices.Values(all)), " ")
}

func (r *rig) records(topic string) (all []*kgo.Record) {
	require.NoError(r.t, consume(r.t.Context(), map[string]string{bootstrapServers: r.brokers}, topic, func(x *kgo.Record) error {
		all = append(all, x)
		return nil
	}))
	return all
}

// D1 and D4.
func TestReplay_CopiesEachRecordOnce(t *testing.T) {
	r := startRig(t)
	r.write(letter(1), letter(1), letter(2, "operator", "format"), letter(3, "operator", "rank"), letter(4, "topic", "payroll"), letter(5000),
		letter(6, "unit", "window"), letter(7, "from", "sum"), letter(8, "partition", "-1"), letter(9, "job", "other"), &kgo.Record{Topic: "failed"})
	const rest = " 5000:held 6:unreplayable 7:unreplayable 8:unreplayable"
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{Operator: "format"}, "2:ready"},
		{Options{}, "1:ready 2:replayed 3:held 4:held" + rest},
		{Options{AcceptRepeated: true}, "1:replayed 2:replayed 3:ready 4:held" + rest},
		{Options{To: "retries"}, "1:replayed 2:replayed 3:replayed 4:ready" + rest},
	} {
		if got := r.replay(c.options); got != c.want {
			t.Errorf("%+v: %s, want %s", c.options, got, c.want)
		}
	}
	var keys []string
	for _, x := range append(r.records("orders"), r.records("retries")...) {
		keys = append(keys, x.Topic+"/"+string(x.Key))
		origin := map[string]string{"orders": "orders", "retries": "payroll"}[x.Topic]
		headers := fmt.Sprintf("[{trace 7} {__holdfast.replay shop} {__holdfast.replay.of %s 1 %s - %s}]", origin, x.Key, x.Topic)
		if x.Topic == "orders" && x.Partition != 1 || x.Value != nil || x.Timestamp.UnixMilli() != 1000 || fmt.Sprintf("%s", x.Headers) != headers {
			t.Errorf("the copy differs from the original: %+v", x)
		}
	}
	if got := strings.Join(keys, " "); got != "orders/2 orders/1 orders/3 retries/4" {
		t.Errorf("the topics have %s", got)
	}
}

// reading adds a reading that begins at an offset of orders[1].
func (r *rig) reading(id string, generation uint32, offset int64) {
	starts := []*holdfastv1.ReadingStart{{Topic: "orders", Offsets: []int64{0, offset}}}
	r.job.Readings = append(r.job.Readings, &holdfastv1.Reading{Id: id, Generation: generation, Starts: starts})
}

func (r *rig) expect(o Options, want string) {
	r.t.Helper()
	if got := r.replay(o); got != want {
		r.t.Errorf("%+v: %s, want %s", o, got, want)
	}
}

// D6.
func TestReplay_LeavesRecordsThatAreReadAgain(t *testing.T) {
	r := startRig(t)
	r.reading("first", 1, 0)
	r.write(letter(1, "reading", "first"), letter(2, "reading", "other"), letter(3), letter(7, "reading", "first"))
	r.expect(Options{}, "1:ready 2:obsolete 3:ready 7:ready")

	r.reading("seek", 0, 5)
	r.write(letter(4, "reading", "first"), letter(6, "reading", "first"), letter(7, "reading", "seek"), letter(8))
	r.expect(Options{}, "1:replayed 2:obsolete 3:replayed 4:ready 6:obsolete 7:ready 7:replayed 8:obsolete")
	r.expect(Options{IncludeObsolete: true}, "1:replayed 2:ready 3:replayed 4:replayed 6:ready 7:replayed 7:replayed 8:ready")

	var taken []string
	for _, x := range r.records("orders") {
		if !replay.Repeats(r.job.Readings, "orders", x.Headers[len(x.Headers)-1].Value) {
			taken = append(taken, string(x.Key))
		}
	}
	if got := strings.Join(taken, " "); got != "1 3 4 7 2 6 8" {
		t.Errorf("the job takes the copies of %s; the first one of 7 is from before the seek", got)
	}
}

// D7.
func TestReplay_HoldsAPartOfARecord(t *testing.T) {
	r := startRig(t)
	r.write(letter(1, "operator", "sum", "fan-out", "items"), letter(2, "operator", "sum"))
	sum := r.job.Spec.Operators[1]
	sum.Inputs = append(sum.Inputs, sum.Inputs[0]) // as after a union of two branches
	r.expect(Options{}, "1:held 2:held")
	sum.Inputs = sum.Inputs[:1]
	r.expect(Options{}, "1:held 2:ready")
	r.expect(Options{AcceptRepeated: true}, "1:ready 2:replayed")
}

// D8: the record is at 1 s, in a window from 0.5 s to 2.5 s.
func TestReplay_HoldsLateRecords(t *testing.T) {
	r := startRig(t)
	window := &holdfastv1.OperatorDefinition{Windows: &holdfastv1.WindowDefinition{SizeMs: 2000, SlideMs: 2000, OffsetMs: 500}}
	r.job.Spec.Operators[1].Definition = window
	times := &holdfastv1.SubtaskCheckpointTimes{WatermarkMs: new(int64(9000)), DataTimeMs: new(int64(2499))}
	r.write(letter(1))
	r.expect(Options{}, "1:held") // a new version has not said how far its time is
	r.newest = &holdfastv1.Checkpoint{Acks: []*holdfastv1.SubtaskAck{{OperatorUid: "in", Times: times}}}
	r.expect(Options{}, "1:held")
	window.AllowedLatenessMs = 1
	r.job.Spec.Operators[0].Watermarks = &holdfastv1.WatermarkStrategy{OwnTimestamps: true}
	r.expect(Options{}, "1:held")
	r.job.Spec.Operators[0].Watermarks = nil
	r.expect(Options{}, "1:ready")
	window.AllowedLatenessMs = 0
	r.write(letter(2))
	r.expect(Options{AcceptLate: true}, "1:replayed 2:ready")
}

// D5.
func TestReplay_CopiesTheOriginalOfADecodedRecord(t *testing.T) {
	r := startRig(t)
	r.job.Spec.Operators[0].Source.Properties["format"] = "registry"
	for _, value := range []string{"expired", "first", "good", "second"} {
		r.write(&kgo.Record{Topic: "orders", Partition: 1, Value: []byte(value), Headers: []kgo.RecordHeader{{Key: "schema", Value: []byte("7")}}})
	}
	_, err := kadm.NewClient(r.client).DeleteRecords(t.Context(), kadm.Offsets{"orders": {1: {At: 1}}})
	require.NoError(t, err)
	r.write(letter(0), letter(3), letter(1), letter(4, "topic", "payroll"), letter(99))
	if got, want := r.replay(Options{To: "retries"}), "0:unreplayable 1:ready 3:ready 4:held 99:unreplayable"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	var copies []string
	for _, x := range r.records("retries") {
		copies = append(copies, fmt.Sprintf("%s %s", x.Value, x.Headers[0]))
	}
	slices.Sort(copies)
	if !slices.Equal(copies, []string{"first {schema 7}", "second {schema 7}"}) {
		t.Errorf("the copies are %q", copies)
	}
}

// D2: a second replay runs between two transactions of the first.
func TestReplay_FencesAnEarlierOne(t *testing.T) {
	r := startRig(t)
	var letters []*kgo.Record
	for offset := range batchLetters + 10 {
		letters = append(letters, letter(offset))
	}
	r.write(letters...)
	second := sync.OnceFunc(func() { r.replay(Options{}) })
	err := r.open(Options{}).Replay(t.Context(), func(Letter) { second() })
	if copies := len(r.records("orders")); copies != len(letters) || !strings.Contains(fmt.Sprint(err), "another replay") {
		t.Errorf("%d copies of %d letters; the first replay ended with: %v", copies, len(letters), err)
	}
}

func TestReplay_FailedTransactionLeavesNoReceipt(t *testing.T) {
	r := startRig(t)
	r.write(letter(1), letter(2, "partition", "9"))
	if err := r.open(Options{}).Replay(t.Context(), func(Letter) {}); err == nil {
		t.Error("a record was written to a partition that does not exist")
	}
	if got := r.replay(Options{To: "retries"}); got != "1:ready 2:ready" || len(r.records("orders")) > 0 {
		t.Errorf("afterwards: %s, and %d records in orders", got, len(r.records("orders")))
	}
}

func TestOf_NamesWhatIsWrong(t *testing.T) {
	r := startRig(t)
	for want, o := range map[string]Options{
		"--to must be a topic": {To: "failed"}, "no dead letters to the topic": {Topic: "x"}, "must set bootstrap.servers": {Properties: map[string]string{"sasl.password": "x"}},
	} {
		if _, err := Of(r.job, r.newest, o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v, want %q", o, err, want)
		}
	}
	r.job.Spec.Operators[4].Sink = &holdfastv1.SinkSpec{Connector: "filesystem", Topics: []string{"s3://lake/failed"}}
	if _, err := Of(r.job, nil, Options{}); !strings.Contains(fmt.Sprint(err), "s3://lake/failed") {
		t.Errorf("letters in files: %v", err)
	}
}
