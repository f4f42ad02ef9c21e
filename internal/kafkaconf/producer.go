package kafkaconf

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Produce holds a producer's limits on records that wait for an acknowledgement.
type Produce struct {
	// Queue holds queue.buffering.max.messages and queue.buffering.max.kbytes, the latter converted to bytes.
	Queue Queue
	// Timeout is message.timeout.ms. kgo's own timeout is unsuitable, because that timeout counts from a record's timestamp, which
	// may be an event time from last year.
	Timeout time.Duration
	// Batch is message.max.bytes. Compressed is set if compression.type selects a codec.
	Batch      int32
	Compressed bool
}

// Queue limits the number of records and their total size in bytes. A limit of 0 means that the limit was not set.
type Queue struct{ Records, Bytes int }

const (
	// metadataPause is the minimum time between two metadata requests. When a partition's leader dies, nothing is written to that
	// partition until the next request.
	metadataPause = 250 * time.Millisecond
	// unknownTopicTries is how many times a topic may be reported as unknown before the records for that topic fail. The tries take
	// half a minute, which is librdkafka's topic.metadata.propagation.max.ms.
	unknownTopicTries = 120
)

type producer struct {
	Connection
	produce     Produce
	acks        string
	idempotence string
	inFlight    int
	codec       kgo.CompressionCodec
	level       int32 // compression.level
	linger      time.Duration
	answer      time.Duration // request.timeout.ms
	batch       int32
	kilobytes   int
	partitioner string
}

// newProducer returns a producer with librdkafka's default settings. The exception is idempotence, which needs acks=all.
func newProducer() *producer {
	return &producer{
		Connection: NewConnection(), acks: "all", codec: kgo.NoCompression(), level: usualLevel, linger: 5 * time.Millisecond,
		answer: 30 * time.Second, produce: Produce{Timeout: 5 * time.Minute}, batch: usualBatch, inFlight: 1, partitioner: LibrdkafkaPartitioner,
	}
}

const (
	// usualBatch is librdkafka's default for message.max.bytes. kgo has a single limit for records and batches, so batches may be
	// as large as records.
	usualBatch = 1_000_000
	// mostWritten is kgo's default limit on a single write.
	mostWritten = usualAnswer - answerRoom
	// usualLevel selects the default level of each compression codec.
	usualLevel = -1
)

// `most` is the largest value of librdkafka's whole numbers.
const most = 1<<31 - 1

// Producer converts the librdkafka properties of a producer to franz-go options. A record whose Partition is not negative goes to that
// partition. Files are read now, by this process. Errors contain no property values apart from file names.
//
// # Errors
//
// Those of [Consumer].
func Producer(properties map[string]string, change ...func(*Connection)) ([]kgo.Opt, Produce, error) {
	p := newProducer()
	for _, f := range change {
		f(&p.Connection)
	}
	opts, err := p.options(properties)
	if err != nil {
		return nil, Produce{}, notUnderstood(err)
	}
	p.produce.Queue.Bytes, p.produce.Batch, p.produce.Compressed = p.kilobytes<<10, p.batch, p.codec != kgo.NoCompression()
	return opts, p.produce, nil
}

func (p *producer) options(properties map[string]string) ([]kgo.Opt, error) {
	opts, err := p.likeLibrdkafka(p.table(), properties, producerWithoutEffect)
	if err != nil {
		return nil, err
	}
	if p.acks != "all" && p.idempotence == "true" {
		return nil, errors.New("enable.idempotence needs acks=all")
	}
	acks := map[string]kgo.Acks{"all": kgo.AllISRAcks(), "1": kgo.LeaderAck(), "0": kgo.NoAck()}[p.acks]
	if p.level != usualLevel {
		p.codec = p.codec.WithLevel(int(p.level))
	}
	if p.batch > mostWritten {
		opts = append(opts, kgo.BrokerMaxWriteBytes(p.batch+answerRoom))
	}
	if p.acks != "all" || p.idempotence == "false" {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(p.inFlight))
	}
	return append(opts,
		kgo.RequiredAcks(acks),
		kgo.ProducerBatchCompression(p.codec),
		kgo.ProducerLinger(p.linger),
		kgo.ProduceRequestTimeout(p.answer),
		kgo.ProducerBatchMaxBytes(p.batch),
		kgo.RecordPartitioner(partitioner{PlacingOf(p.partitioner)}),
		// As in librdkafka, the brokers decide whether to create topics.
		kgo.AllowAutoTopicCreation(),
		kgo.MetadataMinAge(metadataPause),
		kgo.UnknownTopicRetries(unknownTopicTries),
		// The caller limits the queue itself, and must never be blocked.
		kgo.MaxBufferedRecords(most),
	), nil
}

func (p *producer) table() Table {
	t := Table{Client: "producer", Reader: "the sink", Brokers: "the brokers to write to", Setters: p.Setters(), Refused: JavaOnly}
	acks := func(value string) error {
		if value == "-1" {
			value = "all"
		}
		return OneOf(&p.acks, "all", "1", "0")(value)
	}
	linger := func(value string) error {
		n, err := strconv.ParseFloat(value, 64)
		if err != nil || n < 0 || n > 900_000 {
			return errors.New("it must be a number of milliseconds, from 0 to 900000")
		}
		p.linger = time.Duration(n * float64(time.Millisecond))
		return nil
	}
	var ignored int
	timeout := func(value string) error {
		if value == "0" { // never
			value = strconv.Itoa(most)
		}
		return Milliseconds(&p.produce.Timeout)(value)
	}
	records := func(value string) error {
		if value == "0" { // no bound
			value = strconv.Itoa(most)
		}
		return Number(&p.produce.Queue.Records, "records", 1, most)(value)
	}
	inFlight := Number(&p.inFlight, "requests", 1, 1_000_000)
	maps.Copy(t.Setters, map[string]Setter{
		"acks": acks, "request.required.acks": acks,
		"enable.idempotence":         OneOf(&p.idempotence, "true", "false"),
		"max.in.flight":              inFlight,
		"linger.ms":                  linger,
		"compression.type":           Codec(&p.codec),
		"compression.codec":          Codec(&p.codec),
		"compression.level":          Number(&p.level, "levels", usualLevel, 12),
		"request.timeout.ms":         Milliseconds(&p.answer),
		"message.timeout.ms":         timeout,
		"delivery.timeout.ms":        timeout,
		"message.max.bytes":          Number(&p.batch, "bytes", 1000, 1_000_000_000),
		"batch.size":                 Number(&ignored, "bytes", 1, most),
		"partitioner":                Partitioner(&p.partitioner),
		"delivery.report.only.error": Only("false", "the sink needs the delivery reports"),

		"max.in.flight.requests.per.connection": inFlight,
		// message.timeout.ms bounds them.
		"retries":                      Number(&ignored, "times", 0, most),
		"message.send.max.retries":     Number(&ignored, "times", 0, most),
		"queue.buffering.max.ms":       linger,
		"queue.buffering.max.messages": records,
		"queue.buffering.max.kbytes":   Number(&p.kilobytes, "kilobytes", 1, most),
	})
	return t
}

// TuningOnly reports whether a producer property only tunes librdkafka, so that it changes no result and franz-go can ignore it.
func TuningOnly(name string) bool { return slices.Contains(producerWithoutEffect, name) }

// producerWithoutEffect lists the properties that are accepted and ignored, whatever their values.
var producerWithoutEffect = append([]string{
	// Buffers and metrics of Java's producer.
	"buffer.memory", "max.block.ms", "send.buffer.bytes", "receive.buffer.bytes", "metadata.max.idle.ms", "socket.connection.setup.timeout.max.ms",
	"partitioner.adaptive.partitioning.enable", "partitioner.availability.timeout.ms",
	"metric.reporters", "metrics.num.samples", "metrics.recording.level", "metrics.sample.window.ms", "auto.include.jmx.reporter",
	// Queues of librdkafka.
	"batch.num.messages", "queue.buffering.backpressure.threshold", "sticky.partitioning.linger.ms",
	// This client has no transactions, and reads no records.
	"transaction.timeout.ms", "receive.message.max.bytes",
}, withoutEffect...)

// Partitioner returns a setter that accepts the name of a librdkafka partitioner.
func Partitioner(field *string) Setter { return OneOf(field, partitioners...) }

// JavaOnly maps each Java producer property that cannot work here to advice on what to set instead.
var JavaOnly = map[string]string{
	"key.serializer":          "the program serializes its records itself; leave it out",
	"value.serializer":        "the program serializes its records itself; leave it out",
	"partitioner.class":       "it belongs to the Java client; write partitioner, whose default murmur2_random matches that client",
	"interceptor.classes":     "it applies only to the Java client; leave it out",
	"ssl.truststore.password": "only PEM is supported, which has no password; write ssl.ca.pem",
}

// Codec returns a setter that accepts the name of a compression codec.
func Codec(field *kgo.CompressionCodec) Setter {
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	return func(value string) error {
		codec, ok := codecs[strings.ToLower(value)]
		if !ok {
			return errors.New("it must be one of none, gzip, snappy, lz4, zstd")
		}
		*field = codec
		return nil
	}
}
