// Package sink defines the interfaces through which a job writes records. A sink opens writers, and a writer takes batches of
// records and reports which records are stored durably.
//
// The package kafka implements these interfaces, and so can a program.
package sink

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
)

// DeliveryGuarantee says what readers of the output see after failures. The names are Flink's.
type DeliveryGuarantee int

const (
	// None gives no guarantee: records may be lost or duplicated.
	None DeliveryGuarantee = iota
	// AtLeastOnce loses no record that a completed checkpoint covers, but may duplicate records after a failure. It requires
	// checkpoints.
	AtLeastOnce
	// ExactlyOnce shows each record once to readers of committed records. It requires checkpoints. The program sends its output to
	// the nodes, which publish the output once the checkpoint that covers it has completed.
	ExactlyOnce
)

// String returns the name of the guarantee as Flink writes it.
func (g DeliveryGuarantee) String() string {
	switch g {
	case None:
		return "none"
	case AtLeastOnce:
		return "at-least-once"
	case ExactlyOnce:
		return "exactly-once"
	}
	return fmt.Sprintf("DeliveryGuarantee(%d)", int(g))
}

// Spec describes what a sink writes to. The Spec becomes part of the job's specification in the replicated log, so it must not
// contain secrets.
type Spec struct {
	// Connector is "kafka", or the name of a custom sink.
	Connector string
	// Topics are Kafka topics, or paths. With ExactlyOnce, records may name only these topics, and the first is the default.
	Topics    []string
	Guarantee DeliveryGuarantee
	// Properties are for display and for telling two jobs apart. With ExactlyOnce the properties configure the producer on the
	// node.
	Properties map[string]string
	// Managed reports that the topics exist only for this job. With ExactlyOnce, the topics that the job has created are deleted
	// together with the job's state.
	Managed bool
}

// ErrPermanent means that a sink can never work as it is configured.
var ErrPermanent = errors.New("sink cannot be written as configured")

// Sink opens writers. It must be safe for concurrent use.
type Sink interface {
	// Spec describes the sink. An error means that the configuration can never work, and ends the program before the job is submitted.
	Spec() (Spec, error)
	// Open returns the writer for one attempt. Open must not wait for the external system, and is not called with ExactlyOnce.
	Open(ctx context.Context, options OpenOptions) (Writer, error)
}

// OpenOptions are passed to a sink when it opens a writer.
type OpenOptions struct {
	Logger *slog.Logger
	// Notify must be called, from any goroutine, when a generation has become safe, when a full writer has room again, and when the
	// writer has failed.
	Notify func()
	// Properties are the sink's properties in the job's specification. Besides the properties from Spec, the map may hold choices
	// that the cluster has made permanent, such as the partitioner of a Kafka sink.
	Properties map[string]string
}

// Writer writes the records of one attempt. One goroutine calls its methods, and all methods except Close must return immediately.
type Writer interface {
	// Write accepts all records of a batch, even if the writer is full. It must not keep the batch after returning.
	Write(Batch) error
	// Mark ends the current generation, which consists of the records written since the previous Mark, and returns that
	// generation's number. Numbers start at 1.
	Mark() uint64
	// Safe returns the highest generation up to which all records are stored durably, or 0 if there is none.
	//
	// # Errors
	//
	// An error means that some record will never be written. It fails the attempt.
	Safe() (uint64, error)
	// Full reports whether the job should pause before it writes more records.
	Full() bool
	// Close releases the writer and drops any unwritten records.
	Close() error
}

// Lender is an exactly-once sink whose login belongs to the program. The program lends that login to the nodes, which keep it only in
// memory.
type Lender interface {
	// Secrets returns the current value of each property that [Spec] writes as ${program:NAME}. It is called every few seconds, from any
	// goroutine. It must read no file unless mayReadFiles is set.
	Secrets(ctx context.Context, mayReadFiles bool) (map[string][]byte, error)
}
