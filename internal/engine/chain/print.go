package chain

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// RevisionSuffix ends the printed line of a result that replaces an earlier one.
const RevisionSuffix = " (revision)"

// PrintTo adds a sink that writes each value as a line. w receives whole lines, with at most one Write for each batch of records.
func (s *Stream[T]) PrintTo(w io.Writer) {
	if IsNilValue(w) {
		s.Graph.Problem(errors.New("PrintTo needs a writer"))
	}
	n := s.Graph.Add(&Node{UID: s.Graph.FreeUID(s.Parts[0].out.Node.UID + "-print"), Name: resultflow.PrintName, Ends: true, Sink: &Sink{}})
	lines := s.Graph.writer(w)
	AddInput(s, n, func(b *Builder, direct bool) (func(T) error, error) {
		p := &printer[T]{out: &slot.Output{W: lines}, tap: b.Task.Tap(n.UID)}
		if n.Flow.HasProvisionalInput() {
			p.task = b.Task
		}
		b.Task.Sinks = append(b.Task.Sinks, p.out)
		return UnkeyedInput(b, direct, p.print), nil
	})
}

// Prints reports whether the operator is a sink that prints.
func (n *Node) Prints() bool {
	return n.Sink != nil && n.Sink.Connector == nil && n.Name == resultflow.PrintName
}

// `writer` wraps w so that all sinks that write to w can share it.
func (g *Graph) writer(w io.Writer) io.Writer {
	if IsNilValue(w) {
		return io.Discard
	}
	if l := g.writers[w]; l != nil {
		return l
	}
	l := &lineWriter{w: w}
	g.writers[w] = l
	return l
}

// printer writes each value as one line.
type printer[T any] struct {
	out *slot.Output
	tap *probe.Tap
	// task is nil if no value can be a revision.
	task *Task
}

func (p *printer[T]) print(v T) error {
	if p.tap.IsOpen() {
		p.tap.Add(probe.Record{Value: v})
	}
	if s, ok := any(v).(string); ok {
		p.out.Buf = append(p.out.Buf, s...)
	} else {
		p.out.Buf = fmt.Append(p.out.Buf, v)
	}
	if p.task != nil && p.task.Label().IsRevision() {
		p.out.Buf = append(p.out.Buf, RevisionSuffix...)
	}
	p.out.Buf = append(p.out.Buf, '\n')
	return nil
}

// lineWriter lets the sinks of all slots share a writer. Each call writes whole lines.
type lineWriter struct {
	mu sync.Mutex
	w  io.Writer
}

// Write implements io.Writer.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
