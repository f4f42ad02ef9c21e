package kafka

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
)

// settings holds the producer properties that this connector uses.
type settings struct {
	kafkaconf.Connection
	codec              kgo.CompressionCodec
	transactionTimeout time.Duration
	maxRequest         int
	window             int
	partitioner        string
}

func defaultSettings() settings {
	return settings{
		Connection: kafkaconf.NewConnection(), codec: kgo.NoCompression(),
		transactionTimeout: time.Minute, maxRequest: 1 << 20, window: windowBytes,
		partitioner: kafkaconf.DefaultPartitioner,
	}
}

// `table` lists the supported property names: the names in Kafka's Java producer, and any different names that librdkafka uses.
func (s *settings) table() kafkaconf.Table {
	t := kafkaconf.Table{
		Client: "producer", Reader: "the host", Brokers: "the brokers that the output goes to",
		Setters: s.Setters(), Refused: maps.Clone(refused),
	}
	codec := kafkaconf.Codec(&s.codec)
	maxRequest := kafkaconf.Number(&s.maxRequest, "bytes", leastRequest, 64<<20)
	maps.Copy(t.Setters, s.JavaSetters())
	maps.Copy(t.Setters, map[string]kafkaconf.Setter{
		"compression.type":       codec,
		"compression.codec":      codec,
		"transaction.timeout.ms": kafkaconf.Milliseconds(&s.transactionTimeout),
		"max.request.size":       maxRequest,
		"message.max.bytes":      maxRequest,

		"acks":               kafkaconf.Only("all", "exactly-once output needs acks=all", "-1"),
		"enable.idempotence": kafkaconf.Only("true", "exactly-once output needs it"),
		"linger.ms":          kafkaconf.Only("0", "the output of a checkpoint is always sent as a whole"),
		"partitioner":        kafkaconf.Partitioner(&s.partitioner),

		"enable.ssl.certificate.verification": s.VerificationSetter(),
	})
	return t
}

// SinkProperties returns the names of the producer's properties, for the reference page.
func SinkProperties() []string {
	s := defaultSettings()
	return slices.Collect(maps.Keys(s.table().Setters))
}

// leastRequest is the smallest request size that leaves room for records.
const leastRequest = 2 * requestRoom

// The map `refused` holds advice on what to write instead of each unsupported property that users might expect to work.
var refused = with(kafkaconf.JavaOnly, map[string]string{
	"transactional.id":        "the cluster sets it to the id of the sink",
	"transactional.id.prefix": "the cluster sets it to the id of the sink",
	"ssl.key.password":        "a node cannot ask for a passphrase; give it a key without one",
	"ssl.keystore.password":   "only PEM is supported, without a passphrase",
	"isolation.level":         "it is a property of consumers",
	"group.id":                "it is a property of consumers",
})

func with(a, b map[string]string) map[string]string {
	out := maps.Clone(a)
	maps.Copy(out, b)
	return out
}

// `tunes` lists properties, in addition to [kafkaconf.TuningOnly], that have no effect here, because a unit is sent as a whole and
// retried until it is published.
var tunes = []string{
	"batch.size", "retries", "message.send.max.retries", "delivery.timeout.ms", "message.timeout.ms",
	"max.in.flight", "max.in.flight.requests.per.connection", "queue.buffering.max.ms", "queue.buffering.max.messages", "queue.buffering.max.kbytes",
	"socket.timeout.ms", "client.dns.lookup", "broker.address.family", "api.version.request", "enable.metrics.push", "compression.level",
}

// `ignored` reports whether a property only tunes behaviour that this connector lacks. Properties that earlier releases accepted
// are kept, so that existing jobs keep their specification.
func ignored(name, value string) bool {
	s := defaultSettings()
	known := s.table().Setters[name] != nil
	return name == "linger.ms" && value != "0" || !known && (kafkaconf.TuningOnly(name) || slices.Contains(tunes, name))
}

// `files` maps each property that names a file on the program's machine to the property that takes the file's content. Hosts never
// read such files.
var files = map[string]string{
	"ssl.ca.location": "ssl.ca.pem", "ssl.certificate.location": "ssl.certificate.pem", "ssl.key.location": "ssl.key.pem",
	"ssl.truststore.location": "ssl.truststore.certificates", "ssl.keystore.location": "ssl.keystore.certificate.chain and ssl.keystore.key",
}

// CheckProperties validates the names and values of a sink's properties, and reports all problems at once. It also returns the properties that
// have no effect and should be left out. Values that still contain a reference (${env:NAME}, ${file:PATH}) are not checked.
func CheckProperties(given map[string]string) (without []string, err error) {
	_, given = messageformat.Split(maps.Clone(given))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if ignored(name, given[name]) {
			without = append(without, name)
			delete(given, name)
		}
	}
	s := defaultSettings()
	t := s.table()
	for name, instead := range files {
		delete(t.Setters, name)
		t.Refused[name] = "it names a file, and nodes do not read a program's files; write the PEM itself, or " + instead + " = ${file:PATH} with a file below their sink.secrets.directory"
	}
	all := s.lentTable()
	for name, value := range given {
		if set := all.Setters[name]; set != nil && kafkaconf.IsLent(value) {
			t.Setters[name] = set
		}
	}
	return without, t.Check(given)
}
