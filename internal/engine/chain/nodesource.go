package chain

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// sourceForNodes is a source that nodes may read for the program (docs/simple-mode.md, S18).
type sourceForNodes interface {
	// ForNodes is nil where the program reads it itself.
	ForNodes() *simplev1.KafkaSource
}

// fromNodes adds the operator that takes the records of a source on the nodes, and deserializes them. What the program says of the
// stream's operator is said of the source, and this one follows.
func fromNodes[T any](env *Graph, src *Node, deserialize func(source.Record) (T, error)) *Stream[T] {
	n := env.Add(&Node{UID: src.UID + "-records", Name: "Records: " + src.UID, StartsChain: true, Ends: true, Single: true})
	s := StreamOf[T](env, n)
	s.Node = src
	n.Inputs = []Edge{{
		From: src, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD,
		Show: func(list []byte) any { _, value, _ := unpackRecord(list); return value },
		Receive: func(b *Builder) (func([]byte) error, error) {
			here := b.Place(n.UID)
			out, err := s.Parts[0].out.Connect(b, false)
			return func(list []byte) error {
				here.Enter()
				r, err := recordFromNodes(b.Task.Run, b.Task.Record, list)
				if err != nil {
					return err
				}
				v, err := deserialize(r)
				if err != nil {
					return fmt.Errorf("deserialize: %w", err)
				}
				return out(v)
			}, err
		},
	}}
	return s
}

// recordFromNodes returns the i-th record of a run as Kafka has it.
func recordFromNodes(run *slot.Run, i int, list []byte) (source.Record, error) {
	headers, value, err := unpackRecord(list)
	at := run.Origin(i)
	if len(headers) == 0 {
		return source.Record{
			Topic: at.Split.GetTopic(), Partition: at.Split.GetPartition(), Offset: at.Offset, TimestampMillis: run.TimestampMillis(i), Key: run.Key(i), Value: value,
		}, err
	}
	b := new(source.Batch) // of its own: the bytes of a record are used after the next one has come
	b.Append(source.Entry{Offset: at.Offset, TimestampMillis: run.TimestampMillis(i), Key: run.Key(i), Value: value, Headers: headers})
	return b.Record(0, &source.Split{Topic: at.Split.GetTopic(), Partition: at.Split.GetPartition()}), err
}

var errRecordList = errors.New("the node sent a malformed record: expected a list of headers followed by a value")

// unpackRecord reads the names and values of the headers, and then the value.
func unpackRecord(list []byte) (headers []source.Header, value []byte, _ error) {
	for {
		first, rest, ok := nextElement(list)
		if ok && len(rest) == 0 {
			return headers, first, nil
		}
		var second []byte
		if second, list, ok = nextElement(rest); !ok {
			return nil, nil, errRecordList
		}
		headers = append(headers, source.Header{Key: string(first), Value: second})
	}
}

// nextElement takes one off a list; nil is null.
func nextElement(list []byte) (element, rest []byte, ok bool) {
	if len(list) < 4 {
		return nil, nil, false
	}
	switch n, rest := binary.LittleEndian.Uint32(list), list[4:]; {
	case n == math.MaxUint32:
		return nil, rest, true
	case uint64(n) <= uint64(len(rest)):
		return rest[:n:n], rest[n:], true
	}
	return nil, nil, false
}

// checkOnNodes refuses what needs a source in the program's own process.
func (g *Graph) checkOnNodes() (errs []error) {
	refuse := func(src *Node, why string) {
		errs = append(errs, fmt.Errorf("the source %q runs on the nodes, so %s, or remove OnNodes", src.UID, why))
	}
	letters := g.RecordErrorAction().writesLetters() || slices.ContainsFunc(slices.Collect(maps.Values(g.Policies)), ErrorAction.writesLetters)
	for _, n := range g.Nodes {
		if slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED }) {
			for _, src := range sourcesOf(n, map[*Node]bool{}) {
				if src.OnNodes != nil {
					refuse(src, fmt.Sprintf("KeyByCoPartitioned cannot chain operator %q to it: use KeyBy", n.UID))
				}
			}
		}
		switch {
		case n.OnNodes == nil:
		case n.Watermarks.GetOwnTimestamps():
			refuse(n, "it cannot have a timestamp assigner: use the timestamps of the records")
		case n.Table:
			refuse(n, "it cannot be the table of a join: use another join")
		case letters && slices.ContainsFunc(slices.Collect(maps.Values(n.OnNodes.GetProperties())), func(v string) bool { return strings.HasPrefix(v, "${") }):
			refuse(n, "the program lacks the secret that it needs to read a failed record for a dead letter: skip failed records")
		}
	}
	return errs
}
