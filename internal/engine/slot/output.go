package slot

import (
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Output is a buffer of bytes that are held back until they may become visible.
type Output struct {
	W   io.Writer
	Buf []byte
	// Sink reports whether the records that W has accepted are safe. If Sink is nil, records count as written when W returns.
	Sink Sink
	// If Waits is set, a checkpoint waits until Sink has confirmed the records before the checkpoint's cut.
	Waits bool
	// Large is set if Buf has grown for a large record. The buffer's memory is then not kept for reuse.
	Large bool
}

// Empty empties the buffer after its bytes were written.
func (o *Output) Empty() {
	o.Buf = o.Buf[:0]
	if o.Large {
		o.Buf, o.Large = nil, false
	}
}

// Sink is an attempt's view of a writer that works in the background.
type Sink interface {
	// Mark ends the current generation of written records, and returns the generation's number.
	Mark() uint64
	// Safe returns the newest generation up to which no record can be lost. An error ends the attempt.
	Safe() (uint64, error)
	// Full reports whether writing should pause.
	Full() bool
}

// pendingOutput is output that may become visible once all frames through seq are durable.
type pendingOutput struct {
	seq uint64
	w   io.Writer
	buf []byte
}

// directOutput is the output that the process writes itself, without the host: standard output, and sinks that are not exactly-once.
type directOutput struct {
	// `task` is nil until the task has been created.
	task    Task
	pending []pendingOutput
}

// `hold` holds back the output of the records so far until everything through seq is durable.
func (d *directOutput) hold(seq uint64) {
	for _, o := range d.task.Outputs() {
		if len(o.Buf) > 0 {
			d.pending = append(d.pending, pendingOutput{seq: seq, w: o.W, buf: o.Buf})
			o.Buf = nil
		}
	}
}

// `write` hands the buffered output to the writers.
func (d *directOutput) write() error {
	for _, o := range d.task.Outputs() {
		if len(o.Buf) == 0 {
			continue
		}
		if err := write(o.W, o.Buf); err != nil {
			return err
		}
		o.Empty()
	}
	return nil
}

// `release` writes the output that was waiting for the frames through seq to become durable.
func (d *directOutput) release(seq uint64) error {
	for len(d.pending) > 0 && d.pending[0].seq <= seq {
		o := d.pending[0]
		d.pending = d.pending[1:]
		if err := write(o.w, o.buf); err != nil {
			return err
		}
	}
	return nil
}

// `write` passes buf to w, which may be user code.
func write(w io.Writer, buf []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = panicFailure(r, debug.Stack())
		}
	}()
	if _, err := w.Write(buf); err != nil {
		return userFailure(fmt.Errorf("write output: %w", err))
	}
	return nil
}

// A `mark` identifies a generation of a sink's output that must become safe.
type mark struct {
	sink       Sink
	generation uint64
}

// `mark` ends the current generation of output. If `all` is set, this applies to every sink. Otherwise it applies only to the sinks
// that checkpoints wait for.
func (d *directOutput) mark(all bool) []mark {
	var marks []mark
	for _, o := range d.task.Outputs() {
		if o.Sink != nil && (all || o.Waits) {
			marks = append(marks, mark{o.Sink, o.Sink.Mark()})
		}
	}
	return marks
}

// `check` returns a failure if any sink has failed.
func (d *directOutput) check() error {
	if d.task == nil {
		return nil
	}
	for _, o := range d.task.Outputs() {
		if o.Sink == nil {
			continue
		}
		if _, err := o.Sink.Safe(); err != nil {
			return &failure{
				class:  holdfastv1.FailureClass_FAILURE_CLASS_EXTERNAL,
				reason: holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, err: err,
			}
		}
	}
	return nil
}

func (d *directOutput) hasSinks() bool {
	return d.task != nil && slices.ContainsFunc(d.task.Outputs(), func(o *Output) bool { return o.Sink != nil })
}

// `full` reports whether record processing should pause.
func (d *directOutput) full() bool {
	for _, o := range d.task.Outputs() {
		if o.Sink != nil && o.Sink.Full() {
			return true
		}
	}
	return false
}

// settleSinks waits until all emitted output is safe.
func (a *attempt) settleSinks(ctx context.Context) error {
	for marks := a.direct.mark(true); !safe(marks); {
		if err := a.wait(ctx); err != nil {
			return err
		}
	}
	return nil
}
