// Package engine defines the interface between package kafka and a Kafka client other than franz-go. Such a client reads the
// records of a source and writes the records of a sink. The client lives in a separate module, so that only programs that use the
// client have to download it. An older version of that module must still work with this package, so methods and fields may only be
// added.
package engine

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Librdkafka is the librdkafka engine, or nil in a program that does not import package librdkafka. That package sets this variable
// before main runs.
var Librdkafka Engine

// Module is the import path that provides [Librdkafka].
const Module = "github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka"

// Engine creates readers and writers. Its errors may contain secrets.
type Engine interface {
	// Reader creates a reader without splits. It validates the properties, but does not wait for a connection.
	Reader(ClientOptions) (Reader, error)
	// Writer creates the writer for an attempt. Like Reader, it does not wait for a connection.
	Writer(WriterOptions) (sink.Writer, error)
}

// ClientOptions are the options common to all Kafka clients. A reader needs no other options.
type ClientOptions struct {
	// Properties are librdkafka's.
	Properties map[string]string
	// Log receives the client's own log lines, which may contain secrets.
	Log func(text string, args ...any)
	// Token supplies the tokens for OAUTHBEARER. It is nil for other mechanisms.
	Token func(context.Context) (value string, extensions map[string]string, err error)
}

// WriterOptions are the options of a writer.
type WriterOptions struct {
	ClientOptions
	// Notify is the callback from [sink.OpenOptions].
	Notify func()
	// Topic is the destination of records that name no topic.
	Topic string
	// NotWritten returns the error, without secrets, for a record that can never be written to a topic. An empty `topic` argument
	// stands for the Topic field.
	NotWritten func(topic string, err error) error
	// NoAnswer is called when brokers do not answer.
	NoAnswer func(error)
}

// Reader reads splits. Only HighWatermarks may be called from another goroutine.
type Reader interface {
	// Add starts reading more splits, from StartOffset and, if they are bounded, up to StopOffset. In batches and positions, the
	// new splits are numbered after the existing splits.
	Add([]source.Split)
	// Poll appends at most `most` records to b. It stops soon after it has appended maxBytes bytes.
	//
	// # Errors
	//
	// Errors sent by a broker wrap an error from package kerr. [ErrFatal] means that the reader cannot be used any more. Any other
	// error means that no broker answers.
	Poll(ctx context.Context, b *source.Batch, most, maxBytes int) error
	// Done reports whether every split has reached its stop offset.
	Done() bool
	// Positions appends the next read position of each split.
	Positions(dst []source.Position) []source.Position
	// HighWatermarks appends the offset after the last record of each split, or -1 if that offset is not known yet.
	HighWatermarks(dst []int64) []int64
	Close()
}

// ErrFatal means that a reader cannot continue.
var ErrFatal = errors.New("the consumer cannot continue")

// ErrClosed is returned when a writer is closed a second time.
var ErrClosed = errors.New("the writer is closed")
