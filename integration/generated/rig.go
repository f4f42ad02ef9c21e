package generated

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/fakekafka"
)

// Rig is a Kafka and a cluster in this process, on which any number of cases run at a time.
type Rig struct {
	// Patience is how long a case waits for a job that makes no progress.
	Patience time.Duration

	t        testing.TB
	kafka    *kfake.Cluster
	producer *kgo.Client
	names    atomic.Int64
	// postgres is the URL of the database, and querying is held while its connection is in use.
	postgres string
	database *pgx.Conn
	querying sync.Mutex

	commands map[string][]string
	nodes    *deployment
}

// noShortcuts is the end of the name of each job that runs without speed shortcuts.
const noShortcuts = "-plain"

// NewRig builds the interpreters of some languages and starts the nodes. All of it ends with the test.
func NewRig(t testing.TB, nodes int, languages ...string) *Rig {
	t.Helper()
	r := &Rig{t: t, Patience: harness.Patience(), commands: map[string][]string{}}
	// The nodes read these variables, and the interpreters inherit them.
	t.Setenv("HOLDFAST_TEST_INVARIANTS", "1")
	t.Setenv("HOLDFAST_TEST_NO_SHORTCUTS", noShortcuts)
	for _, language := range languages {
		r.commands[language] = Build(t, language)
	}
	var err error
	if r.kafka, err = fakekafka.New(kfake.NumBrokers(1)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.kafka.Close)
	if r.producer, err = kgo.NewClient(kgo.SeedBrokers(r.brokers()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.producer.Close)
	r.nodes = r.deploy(nodes)
	return r
}

func (r *Rig) brokers() string { return r.kafka.ListenAddrs()[0] }

// name returns one that no job or topic of this rig has had.
func (r *Rig) name(language string) string { return fmt.Sprint(language, "-", r.names.Add(1)) }
