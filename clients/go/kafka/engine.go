package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"

	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/engine"
	"github.com/holdfast-io/holdfast/clients/go/kafka/internal/fetch"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/kafkaconf"
)

// Engine names the implementation that reads from and writes to Kafka.
type Engine string

// The engines. They give the same records, positions and errors.
const (
	// Columnar is written in pure Go and is many times faster, because it does not allocate an object for each record. It does not
	// support every property.
	Columnar Engine = "columnar"
	// Librdkafka uses confluent-kafka-go, which needs cgo. It is available if the program imports
	// github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka; otherwise Columnar is used.
	Librdkafka Engine = "librdkafka"
)

// engineProperty chooses the engine of a source or a sink, EnvEngine that of all which do not.
const (
	engineProperty = "engine"
	// EnvEngine is the environment variable for the engine of sources and sinks that name none.
	EnvEngine = "HOLDFAST_KAFKA_ENGINE"
)

// engineOf returns the one that was asked for; "": none was.
func engineOf(properties Properties) (Engine, error) {
	name, from := properties[engineProperty], engineProperty
	if name == "" {
		name, from = os.Getenv(EnvEngine), EnvEngine
	}
	switch e := Engine(name); e {
	case "", Librdkafka, Columnar:
		return e, nil
	}
	return "", fmt.Errorf("%s is %q and must be %s or %s", from, name, Columnar, Librdkafka)
}

// choose makes something with the engine of the properties: if none was asked for, with the columnar
// one where it understands all of them, else with librdkafka. Where the program does not have librdkafka, the columnar
// one takes its place. ignored are the properties that only librdkafka has. An engine that does not exist is an
// error of the kind permanent.
func choose[T any](properties Properties, ignored []string, permanent error, log *slog.Logger, columnar, librdkafka func() (T, error)) (made T, err error) {
	e, err := engineOf(properties)
	if err != nil {
		return made, fmt.Errorf("%w: %w", permanent, err)
	}
	free := e == "" && engine.Librdkafka != nil
	switch {
	case e == Librdkafka && engine.Librdkafka != nil, free && len(ignored) > 0:
		return librdkafka()
	case e == Librdkafka:
		warnOnce(log, "this program does not have the engine librdkafka, and uses columnar; to have it, import "+engine.Module)
	}
	if made, err = columnar(); free && errors.Is(err, kafkaconf.ErrNotUnderstood) {
		return librdkafka()
	}
	if err == nil && len(ignored) > 0 {
		warnOnce(log, "properties of librdkafka that the engine columnar does not have are ignored: "+strings.Join(ignored, ", "))
	}
	return made, err
}

// warned has what warnOnce has said.
var warned sync.Map

// warnOnce says something once in a process: a source connects again and again.
func warnOnce(log *slog.Logger, text string) {
	if !log.Enabled(context.Background(), slog.LevelWarn) {
		return
	}
	if _, again := warned.LoadOrStore(text, true); !again {
		log.Warn(text)
	}
}

// connect makes the connection of the source's engine. It waits for nobody yet.
func (s *Source) connect(log *slog.Logger) (cluster, error) {
	return choose(s.properties, kafkaconf.IgnoredByConsumer(s.properties), source.ErrPermanent, log,
		func() (cluster, error) { return newColumnar(s, log) },
		func() (cluster, error) { return newReadByLibrdkafka(s, log) })
}

// readByLibrdkafka is a cluster whose records librdkafka reads. All questions are asked by the columnar engine.
type readByLibrdkafka struct {
	cluster
	reader engine.Reader // nil: read has given it away
}

func newReadByLibrdkafka(s *Source, log *slog.Logger) (cluster, error) {
	k, err := newColumnar(s, log)
	if err != nil {
		return nil, err
	}
	var r engine.Reader
	options, err := clientOptions(s.properties, s.token, log)
	if err == nil {
		r, err = engine.Librdkafka.Reader(options)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%w: %w", source.ErrPermanent, withoutSecrets(err, s.properties)), k.close())
	}
	return &readByLibrdkafka{cluster: k, reader: r}, nil
}

func (k *readByLibrdkafka) read(context.Context) (input, error) {
	r := k.reader
	k.reader = nil
	return columnarInput{r}, nil
}

func (k *readByLibrdkafka) close() error {
	if k.reader != nil {
		k.reader.Close()
	}
	return k.cluster.close()
}

// openLibrdkafka writes with librdkafka.
func (s *Sink) openLibrdkafka(options sink.OpenOptions) (sink.Writer, error) {
	client, err := clientOptions(s.properties, s.token, options.Logger)
	var w sink.Writer
	if err == nil {
		w, err = engine.Librdkafka.Writer(engine.WriterOptions{
			ClientOptions: client, Notify: options.Notify, Topic: s.topic(),
			NotWritten: s.notWritten, NoAnswer: func(err error) { s.noAnswer(options.Logger, err) },
		})
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sink.ErrPermanent, withoutSecrets(err, s.properties))
	}
	return w, nil
}

// checkLibrdkafka asks librdkafka, which knows best what it accepts.
func (s *Sink) checkLibrdkafka() error {
	w, err := s.openLibrdkafka(sink.OpenOptions{Logger: slog.New(slog.DiscardHandler), Notify: func() {}})
	if err != nil {
		return err
	}
	return w.Close()
}

// clientOptions are for a client of librdkafka. It gets its tokens as the other engine does, and not the properties that say
// where they are.
func clientOptions(properties Properties, own TokenFunc, log *slog.Logger) (engine.ClientOptions, error) {
	o := engine.ClientOptions{Properties: maps.Clone(properties), Log: func(text string, args ...any) { log.Debug(redact(text, properties), args...) }}
	for _, name := range ownProperties {
		delete(o.Properties, name)
	}
	tokens, err := kafkaconf.Tokens(o.Properties, own.option)
	if err != nil || tokens == nil {
		return o, err
	}
	maps.DeleteFunc(o.Properties, func(name, _ string) bool { return strings.HasPrefix(name, "sasl.oauthbearer.") })
	o.Token = func(ctx context.Context) (string, map[string]string, error) {
		t, err := tokens(ctx)
		return t.Value, t.Extensions, err
	}
	return o, nil
}

// cluster is a Kafka cluster, as an engine reaches it. Each method asks once; see verdict for
// its errors. One goroutine uses it, but for what input says.
type cluster interface {
	// topics are those of these names, or without any all that can be seen. One with an error
	// is not among all; of named ones it is a *topicError.
	topics(ctx context.Context, names ...string) (map[string]topic, error)
	// offsets are those of each partition that the constants stand for, or the first ones of a time
	// in ms or a later one; a partition that has none is left out.
	offsets(ctx context.Context, splits []source.Split, at int64) (map[TopicPartition]place, error)
	// epochEnds are where the logs of the splits' leader epochs end, as far as the leaders know.
	epochEnds(ctx context.Context, splits []source.Split) (map[TopicPartition]int64, error)
	// committed are the group's offsets, where it has some.
	committed(ctx context.Context, splits []source.Split) (map[TopicPartition]int64, error)
	// wake makes the coordinator of a group without members write. After it became the coordinator it may
	// else wait for ever before it reads the group's offsets: stateserver/connector/kafka/DESIGN.md tells why.
	wake(ctx context.Context, topics []string) error
	// commit commits offsets for the group. Any goroutine may call it.
	commit(splits []source.Split, positions []source.Position) error
	// read begins to read nothing.
	read(ctx context.Context) (input, error)
	// watch is for the ends of splits. Any goroutine may use it.
	watch() *fetch.Ends
	// verdict says what an error of the others means.
	verdict(err error) verdict
	close() error
}

// What offsets finds besides those of a time.
const (
	stableOffset   = -100 // the end of what may be read
	latestOffset   = -1   // the high watermark
	earliestOffset = -2
)

// topic is one as the metadata has it.
type topic struct {
	partitions int
	origin     source.Origin
}

// topicError is why a topic is not known.
type topicError struct {
	topic string
	err   error
}

func (e *topicError) Error() string { return fmt.Sprintf("topic %s: %v", e.topic, e.err) }
func (e *topicError) Unwrap() error { return e.err }

// input reads splits.
type input interface {
	// assign reads more splits from their start offsets. They come behind those that are
	// there.
	assign(splits []source.Split) error
	// poll is that of source.Reader, but for its errors, which are for verdict, and io.EOF,
	// which is a matter of done.
	poll(ctx context.Context, b *source.Batch, max int) error
	// done: every split is at its stop.
	done() bool
	positions(dst []source.Position) []source.Position
	// highWatermarks is called by any goroutine.
	highWatermarks(dst []int64) []int64
	close()
}

// verdict is what an error of an engine means.
type verdict int

const (
	again      verdict = iota // asking again may help
	unknown                   // the topic or the partition is not known there
	outOfRange                // an offset is not there
	refused                   // who asks is not known there, or not yet
	permanent                 // it is the configuration, and will not change
	fatal                     // the connection cannot be used any more
	foreign                   // it is no error of the engine
)
