// Package engine is what package kafka needs of another client of Kafka than franz-go, which may read
// the records of a source and write those of a sink. Such a client is in a module of its own, so that programs
// without it do not download it. A module that is older than this package must still work with it: methods and
// fields are only added.
package engine

import (
	"context"
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Librdkafka is the librdkafka engine, or nil in a program that does not import it. That package sets it before main runs.
var Librdkafka Engine

// Module is what a program imports to have [Librdkafka].
const Module = "github.com/holdfast-io/holdfast/clients/go/kafka/librdkafka"

// Engine creates readers and writers. Its errors may contain secrets.
type Engine interface {
	// Reader makes one without splits. It waits for no connection, but says what is wrong with the properties.
	Reader(ClientOptions) (Reader, error)
	// Writer makes one for an attempt, as Reader does.
	Writer(WriterOptions) (sink.Writer, error)
}

// ClientOptions are the options that every Kafka client has, and all that a reader needs.
type ClientOptions struct {
	// Properties are librdkafka's.
	Properties map[string]string
	// Log takes what the client says of itself. Secrets may be in it.
	Log func(text string, args ...any)
	// Token is where tokens for OAUTHBEARER are, nil with other mechanisms.
	Token func(context.Context) (value string, extensions map[string]string, err error)
}

// WriterOptions are the options of a writer.
type WriterOptions struct {
	ClientOptions
	// Notify is that of [sink.OpenOptions].
	Notify func()
	// Topic is where records go that name none.
	Topic string
	// NotWritten is the error, without secrets, of a record that will never be in a topic; "" is Topic.
	NotWritten func(topic string, err error) error
	// NoAnswer is called when brokers do not answer.
	NoAnswer func(error)
}

// Reader reads splits. Only HighWatermarks may be called from another goroutine.
type Reader interface {
	// Add reads more splits, from StartOffset on and up to StopOffset where they are bounded. Their
	// indexes in batches and positions follow those that are there.
	Add([]source.Split)
	// Poll appends at most so many records, and ends soon after so many bytes.
	//
	// # Errors
	//
	// Those of package kerr, wrapped: what a broker has answered. [ErrFatal]: the reader is of no use any
	// more. Others: no broker answers.
	Poll(ctx context.Context, b *source.Batch, most, maxBytes int) error
	// Done tells that every split is at its stop.
	Done() bool
	// Positions appends what is read next of each split.
	Positions(dst []source.Position) []source.Position
	// HighWatermarks appends the offset after the last record of each split, -1 where it is not known yet.
	HighWatermarks(dst []int64) []int64
	Close()
}

// ErrFatal means that a reader cannot continue.
var ErrFatal = errors.New("the consumer cannot continue")

// ErrClosed is of a writer that is closed again.
var ErrClosed = errors.New("the writer is closed")
