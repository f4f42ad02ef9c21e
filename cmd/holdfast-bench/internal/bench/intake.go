package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-io/holdfast/internal/machine"
	"github.com/twmb/franz-go/pkg/kgo"
)

// IntakeConfig says what to read, and where.
type IntakeConfig struct {
	// Servers are brokers of Kafka. Topics are made there, and removed again.
	Servers []string
	// Operator is the command line of the processes that read, a turn each.
	Operator []string
	// Records of a topic, and how many turns each reader has with it.
	Records, Rounds, Partitions int
	// Codecs are the compressions, by Kafka's names; each has a topic.
	Codecs []string
}

// intakeBatch is how large the batches of the input are: the default of Kafka's producer.
const intakeBatch = 16 << 10

// intakeCodecs are the compressions by Kafka's names.
var intakeCodecs = map[string]func() kgo.CompressionCodec{
	"none": kgo.NoCompression, "gzip": kgo.GzipCompression, "snappy": kgo.SnappyCompression, "lz4": kgo.Lz4Compression, "zstd": kgo.ZstdCompression,
}

// IntakeCodecs returns the compressions that there are, by Kafka's names.
func IntakeCodecs() []string { return slices.Sorted(maps.Keys(intakeCodecs)) }

// columnar is the reader that the others are compared with.
const columnar = "columnar"

func intakeReaders() []string { return []string{columnar, "franz-go", "librdkafka"} }

// IntakeReport is what reading a topic takes, without doing anything with its records.
type IntakeReport struct {
	Machine     machine.Description `json:"machine"`
	RecordBytes int                 `json:"record_bytes"`
	Records     int                 `json:"records"`
	Partitions  int                 `json:"partitions"`
	BatchBytes  int                 `json:"batch_bytes"`
	Rows        []IntakeRow         `json:"rows"`
}

// IntakeRow is one reader of one topic.
type IntakeRow struct {
	Codec  string `json:"codec"`
	Reader string `json:"reader"`
	// PerCoreSecond is by the processor time of the reading process, PerSecond by the clock.
	PerCoreSecond Spread `json:"per_core_second"`
	PerSecond     Spread `json:"per_second"`
	// Ratio is of the records a core-second of the reader columnar to those of this one, of
	// turns that followed each other.
	Ratio Spread `json:"columnar_ratio"`

	perCore, perSecond []float64
}

// intakeTurn is what a process of the operator prints.
type intakeTurn struct {
	Records    int64   `json:"records"`
	Sum        uint64  `json:"sum"`
	Seconds    float64 `json:"seconds"`
	CPUSeconds float64 `json:"cpu_seconds"`
}

// Intake measures how fast records are read.
func Intake(ctx context.Context, cfg Config, f IntakeConfig) (*IntakeReport, error) {
	r := &IntakeReport{Machine: machine.Describe(), RecordBytes: intakeBytes, Records: f.Records, Partitions: f.Partitions, BatchBytes: intakeBatch}
	for _, codec := range f.Codecs {
		rows, err := intakeOf(ctx, cfg, f, codec)
		if err != nil {
			return nil, fmt.Errorf("compression %s: %w", codec, err)
		}
		r.Rows = append(r.Rows, rows...)
	}
	return r, nil
}

// intakeOf lets the readers take turns with one topic. Those of the first round are not
// counted: after it all of the topic is in the broker's memory.
func intakeOf(ctx context.Context, cfg Config, f IntakeConfig, codec string) ([]IntakeRow, error) {
	b, err := openBroker(f.Servers, int32(f.Partitions), kgo.ProducerBatchCompression(intakeCodecs[codec]()), kgo.ProducerBatchMaxBytes(intakeBatch))
	if err != nil {
		return nil, err
	}
	defer b.close()
	cfg.Note("writing the input, " + codec)
	topic, err := b.topic(ctx, "intake")
	if err != nil {
		return nil, err
	}
	defer b.remove(topic)
	if err := b.fillWith(ctx, topic, f.Records, appendIntake); err != nil {
		return nil, err
	}
	readers := intakeReaders()
	rows := map[string]*IntakeRow{}
	for _, name := range readers {
		rows[name] = &IntakeRow{Codec: codec, Reader: name}
	}
	var first intakeTurn
	for i := range f.Rounds + 1 {
		for _, name := range readers {
			cfg.Note(fmt.Sprintf("%s, round %d of %d, %s", codec, i, f.Rounds, name))
			t, err := f.turn(ctx, b, name, topic)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			if first.Records == 0 {
				first = t
			}
			if t.Records != int64(f.Records) || t.Sum != first.Sum {
				return nil, fmt.Errorf("%s read %d records with the sum %x; there are %d, and %s read %x", name, t.Records, t.Sum, f.Records, readers[0], first.Sum)
			}
			if i > 0 {
				row := rows[name]
				row.perCore, row.perSecond = append(row.perCore, float64(t.Records)/t.CPUSeconds), append(row.perSecond, float64(t.Records)/t.Seconds)
			}
		}
		slices.Reverse(readers)
	}
	var out []IntakeRow
	for _, name := range intakeReaders() {
		row := rows[name]
		row.PerCoreSecond, row.PerSecond = spreadOf(row.perCore), spreadOf(row.perSecond)
		row.Ratio = spreadOf(each(rows[columnar].perCore, row.perCore, ratio))
		out = append(out, *row)
	}
	return out, nil
}

// turn is one process that reads the topic.
func (f IntakeConfig) turn(ctx context.Context, b *broker, reader, topic string) (t intakeTurn, err error) {
	cmd := exec.CommandContext(ctx, f.Operator[0], append(f.Operator[1:len(f.Operator):len(f.Operator)],
		"-intake", reader, "-bootstrap-servers", b.servers(), "-input", topic, "-records", strconv.Itoa(f.Records))...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &t)
	}
	if err == nil && (t.CPUSeconds <= 0 || t.Seconds <= 0) {
		err = errors.New("it took no time that can be measured; give it more records")
	}
	return t, err
}

// intakeBytes is the size of a value.
const intakeBytes = 20

func appendIntake(to []byte, n int, _ time.Time) []byte {
	return fmt.Appendf(to, "key-%08d-%07d", (n*2654435761)%100_000, n%10_000_000)
}
