package chain

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/resultflow"
)

// A node runs individual operators of a job that a program has submitted itself. The node's graph contains placeholders for the
// neighbouring operators, and the placeholders never run. Only the program knows which edges need stamps, so all of these edges
// carry stamps.

// ForeignInputs returns a stream with one part for each input of an operator in a job's specification.
func ForeignInputs[T any](g *Graph, o *holdfastv1.Operator, serializer Serializer[T]) *Stream[T] {
	all := &Stream[T]{Graph: g}
	for _, in := range o.GetInputs() {
		all.Parts = append(all.Parts, StreamOf[T](g, standIn(g, in.GetOperatorUid())).Parts...)
	}
	return all.Returns(serializer)
}

// ConnectForeign connects the output of operator o to the consumers that `job` lists for o. Operator o reads from ForeignInputs.
func ConnectForeign[T any](s *Stream[T], o *holdfastv1.Operator, job *holdfastv1.JobSpec) {
	n, out := s.Node, s.Out()
	stamped := resultflow.Input{Provisional: true, Stamped: true}
	n.Flow = resultflow.Foreign(job, o, n.Definition())
	for _, next := range job.GetOperators() {
		for i, in := range next.GetInputs() {
			if in.GetOperatorUid() != n.UID {
				continue
			}
			to := standIn(s.Graph, next.GetUid())
			for range i + 1 {
				to.Inputs = append(to.Inputs, Edge{From: n})
				to.Flow.Inputs = append(to.Flow.Inputs, stamped)
			}
			out.consumers = append(out.consumers, consumer[T]{to: to, input: i, open: notHere[T](to)})
		}
	}
}

func standIn(g *Graph, uid string) *Node {
	return g.Add(&Node{UID: uid, Elsewhere: &holdfastv1.Elsewhere{}})
}

// notHere returns the opener of an operator that another program runs.
func notHere[T any](n *Node) opener[T] {
	return func(*Builder, bool) (func(T) error, error) {
		return nil, fmt.Errorf("operator %q runs in another program, so it must start a chain", n.UID)
	}
}

// withSentKey wraps the input of an operator so that each value gets the key that the sending subtask has computed.
func withSentKey[T any](t *Task, by *Keying[T], take func(T) error) func(T) error {
	if by == nil || by.WithKey == nil {
		return take
	}
	return func(v T) error { return take(by.WithKey(v, t.Run.Key(t.Record))) }
}
