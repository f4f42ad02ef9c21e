package chain

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// kafkaForNodes is a Kafka source that nodes may read for the program (docs/internals/simple-mode.md, S18).
type kafkaForNodes interface {
	// ForNodes describes the source for the nodes. It returns nil if the program reads the source itself.
	ForNodes() *simplev1.KafkaSource
}

// connectorForNodes is a source that only nodes can read (S27).
type connectorForNodes interface {
	// ForNodes describes the source for a program that decodes the source's rows into the given type.
	ForNodes(row reflect.Type) *simplev1.ConnectorSource
}

// The properties of node-side sources that the engine reads.
const (
	FormatProperty    = "format"
	EventTimeProperty = "event-time"
)

// UnreadableMark is the first byte of a record's value if a node could not turn the record into a row (S27).
const UnreadableMark = 0xff

// NodeSource is the program's side of a source that nodes read.
type NodeSource struct {
	node *Node
	row  reflect.Type
	// `listed` is set if each value arrives in a list together with the record's headers. `rows` is set if the node decodes the
	// values into rows.
	listed, rows bool
	// `assign` deserializes a record and calls the source's timestamp assigner.
	assign func(source.Record) (int64, error)
}

// newNodeSource returns the NodeSource for n, or nil if the program reads the source of n itself.
func newNodeSource(n *Node, row reflect.Type) *NodeSource {
	s := &NodeSource{node: n, row: row}
	step := s.Step()
	if step == nil {
		return nil
	}
	k := step.GetKafkaSource()
	s.listed, s.rows, n.Timed = k != nil, k == nil || k.GetProperties()[FormatProperty] != "", HasTimeColumn(step)
	return s
}

// HasTimeColumn reports whether a step is a source that reads event time from a column. A job with such a source uses event time.
func HasTimeColumn(s *simplev1.Step) bool {
	return s.GetConnectorSource().GetProperties()[EventTimeProperty] != "" || s.GetKafkaSource().GetProperties()[EventTimeProperty] != ""
}

// Step describes the source for the nodes.
func (s *NodeSource) Step() *simplev1.Step {
	switch src := s.node.Source.Connector.(type) {
	case kafkaForNodes:
		if k := src.ForNodes(); k != nil {
			return &simplev1.Step{Uid: s.node.UID, Kind: &simplev1.Step_KafkaSource{KafkaSource: k}}
		}
	case connectorForNodes:
		c := src.ForNodes(s.row)
		if s.node.Source.Watermarks != nil && !s.node.Source.Unordered {
			c.Watermarks = &simplev1.Watermarks{} // the job's specification holds the strategy
		}
		return &simplev1.Step{Uid: s.node.UID, Kind: &simplev1.Step_ConnectorSource{ConnectorSource: c}}
	}
	return nil
}

// ReadableHere reports whether the program can read a record of the source again, for a dead letter.
func (s *NodeSource) ReadableHere() bool {
	values := slices.Collect(maps.Values(s.Step().GetKafkaSource().GetProperties()))
	return !s.rows && !slices.ContainsFunc(values, func(v string) bool { return strings.Contains(v, "${") })
}

// Timestamp returns the timestamp that the program assigns to a record from the node. ok is false if user code fails. The code will
// then fail again when the record reaches the subtask that processes it.
func (s *NodeSource) Timestamp(r source.Record) (ms int64, ok bool) {
	defer func() { _ = recover() }()
	err := s.unpack(&r)
	if err == nil {
		ms, err = s.assign(r)
	}
	return ms, err == nil
}

// fromNodes adds the operator that receives and deserializes the records of a source on the nodes. The program's settings for the
// stream apply to the source, and this operator inherits those settings.
func fromNodes[T any](env *Graph, src *Node, deserialize func(source.Record) (T, error)) *Stream[T] {
	n := env.Add(&Node{UID: src.UID + "-records", Name: "Records: " + src.UID, StartsChain: true, Ends: true, Single: true})
	s, remote := StreamOf[T](env, n), src.Source.OnNodes
	s.Node = src
	remote.assign = func(r source.Record) (int64, error) {
		v, err := deserialize(r)
		if err != nil {
			return 0, err
		}
		return s.Out().assigner(v, r.TimestampMillis), nil
	}
	n.Inputs = []Edge{{From: src, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD, Receive: func(b *Builder) (func([]byte) error, error) {
		here, feedsRows := b.Place(n.UID), env.feedsRows(n)
		b.Runtime.ShowOriginals(func(r source.Record) source.Record { _ = remote.unpack(&r); return r })
		out, err := s.Out().Connect(b, false)
		return func(value []byte) error {
			here.Enter()
			run, i := b.Task.Run, b.Task.Record
			at := run.Origin(i)
			var r source.Record // a literal would be built and then copied
			r.Topic, r.Partition, r.Offset = at.Split.GetTopic(), at.Split.GetPartition(), at.Offset
			r.TimestampMillis, r.Key, r.Value = run.SourceTimestamp(i), run.Key(i), value
			if err := remote.unpack(&r); err != nil {
				return err
			}
			v, err := deserialize(r)
			if err != nil {
				return b.failureOf(n.UID, feedsRows, err)
			}
			return out(v)
		}, err
	}}}
	return s
}

// unpack converts a record that the node has sent back into the source's original record. If `unpack` returns a
// *source.UnreadableError, the record's value is the input that the node could not read.
func (s *NodeSource) unpack(r *source.Record) (err error) {
	var headers []source.Header
	if s.listed {
		headers, r.Value, err = unpackRecord(r.Value)
	}
	if s.rows && len(r.Value) > 0 && r.Value[0] == UnreadableMark {
		reason, rest, _ := nextElement(r.Value[1:])
		r.Value, _, _ = nextElement(rest)
		err = &source.UnreadableError{Reason: string(reason)}
	}
	if len(headers) == 0 {
		return err
	}
	b := new(source.Batch) // a new batch, because a record's bytes are used after the next record arrives
	b.Append(source.Entry{Offset: r.Offset, TimestampMillis: r.TimestampMillis, Key: r.Key, Value: r.Value, Headers: headers})
	*r = b.Record(0, &source.Split{Topic: r.Topic, Partition: r.Partition})
	return err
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

// nextElement removes the first element from an encoded list. A nil element means null.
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

// checkOnNodes refuses the features that need a source in the program's own process.
func (g *Graph) checkOnNodes() (errs []error) {
	refuse := func(src *Node, why string) {
		errs = append(errs, fmt.Errorf("the source %q runs on the nodes, so %s", src.UID, why))
	}
	for _, n := range g.Nodes {
		if slices.ContainsFunc(n.Inputs, func(in Edge) bool { return in.partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED }) {
			for _, src := range sourcesOf(n, map[*Node]bool{}) {
				if src.RunsOnNodes() {
					refuse(src, fmt.Sprintf("KeyByCoPartitioned cannot chain operator %q to it: use KeyBy", n.UID))
				}
			}
		}
		if n.RunsOnNodes() && n.Source.Watermarks.GetOwnTimestamps() && n.Source.Assigns != n {
			refuse(n, "its timestamp assigner must directly follow FromSource")
		}
	}
	return errs
}
