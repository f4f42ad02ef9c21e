package chain

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Source describes an operator that reads from a connector.
type Source struct {
	Connector source.Source
	// Build creates the chain of an attempt, and returns the function that processes a run of records.
	Build func(b *Builder) (func(*slot.Run) (int, error), error)
	// OnNodes is set if the nodes read the source for the program.
	OnNodes *NodeSource
	// Original, if set, turns a record into the form that error messages and dead letters show.
	Original func(source.Record) source.Record

	// Watermarks is the strategy that the program has set, or nil.
	Watermarks *holdfastv1.WatermarkStrategy
	// Unordered is set if that strategy only assigns timestamps, and does not say how time advances.
	Unordered bool
	// Assigns is the operator after which values get their timestamps, or nil.
	Assigns *Node
	// FollowsSink is the uid of the sink in this job that writes the source's topic. It is empty if there is no such sink.
	FollowsSink string
	// IsTable is set for the source of a table, which sends no watermark until it has been read to its end.
	IsTable bool
	// queried is set if a query follows the source's table by itself.
	queried bool
	// IsList is set for a list of the program. The nodes cannot see that such a source ends.
	IsList bool
}

// AddSource adds a source operator for the given connector to the graph, and returns the operator.
func (g *Graph) AddSource(uid string, connector source.Source) *Node {
	return g.Add(&Node{UID: uid, Name: "Source: " + uid, Source: &Source{Connector: connector}})
}

// RunsOnNodes reports whether the operator is a source that the nodes read for the program.
func (n *Node) RunsOnNodes() bool { return n.Source != nil && n.Source.OnNodes != nil }

// sourcesOf returns the sources that are upstream of an operator.
func sourcesOf(n *Node, seen map[*Node]bool) (out []*Node) {
	if seen[n] {
		return nil
	}
	seen[n] = true
	if n.Source != nil {
		return []*Node{n}
	}
	for _, in := range n.Inputs {
		out = append(out, sourcesOf(in.From, seen)...)
	}
	return out
}

// LoadTable marks the operator's sources as tables, which send no watermark until they have been read to their ends.
func (n *Node) LoadTable() {
	for _, src := range sourcesOf(n, map[*Node]bool{}) {
		src.Source.IsTable = true
		if s, ok := src.Source.Connector.(interface{ AsTable() source.Source }); ok {
			src.Source.Connector = s.AsTable()
		}
	}
}

// ErrTombstone is the result of a deserializer for a record that is to be left out.
var ErrTombstone = errors.New("the record is a tombstone")

// errRowStays is the failure of a tombstone whose row is kept downstream. Like unreadable input, it suspends the job at once.
var errRowStays = &source.UnreadableError{Reason: "the record is a tombstone, so a row that the job keeps by key would stay; turn it into a delete in a deserializer " +
	"of your own, or call AsEvents after the source to leave tombstones out"}

// failureOf returns the failure of a record whose deserializer has returned an error, or nil if the record is left out. `feedsRows` is the
// result of that method of the operator.
func (b *Builder) failureOf(sourceUID string, feedsRows bool, err error) error {
	switch {
	case !errors.Is(err, ErrTombstone):
		return fmt.Errorf("deserialize: %w", err)
	case feedsRows:
		return errRowStays
	}
	b.Runtime.Notice(sourceUID, "tombstone", "the source leaves out tombstones; to get them, check for ErrTombstone in a deserializer of your own")
	return nil
}

// FromSource adds a source, and returns the stream of its deserialized records.
func FromSource[T any](env *Graph, uid string, src source.Source, deserialize func(source.Record) (T, error)) *Stream[T] {
	n := env.AddSource(uid, src)
	if IsNilValue(src) || deserialize == nil {
		env.Problem(fmt.Errorf("source %q needs a source and a deserializer", uid))
	} else {
		n.Source.OnNodes = newNodeSource(n, reflect.TypeFor[T]())
	}
	if n.RunsOnNodes() {
		return fromNodes(env, n, deserialize)
	}
	if rows, ok := src.(interface{ HasTimeColumn() bool }); ok {
		n.Timed = rows.HasTimeColumn()
	}
	s := StreamOf[T](env, n)
	n.Source.Build = func(b *Builder) (func(*slot.Run) (int, error), error) {
		here, feedsRows := b.Place(uid), env.feedsRows(n)
		b.Runtime.ShowOriginals(n.Source.Original)
		if n.Source.IsTable {
			b.Runtime.LoadsTable()
		}
		out, err := s.Parts[0].out.Connect(b, false)
		if b.Task.Guard != nil {
			take := func(r source.Record) error {
				here.Enter()
				if err := b.Task.Run.Unreadable(b.Task.Record); err != nil {
					return err
				}
				v, err := deserialize(r)
				if err != nil {
					return b.failureOf(uid, feedsRows, err)
				}
				return out(v)
			}
			return func(run *slot.Run) (int, error) { return b.Task.Guard.Collect(run, take) }, err
		}
		return func(run *slot.Run) (int, error) {
			readable := run.Readable()
			for i := range readable {
				if i > 0 && b.Runtime.Attention() {
					return i, nil
				}
				b.Task.Record = i
				here.Enter()
				v, err := deserialize(run.Record(i))
				if err != nil {
					err = b.failureOf(uid, feedsRows, err)
				} else {
					err = out(v)
				}
				if err != nil {
					return i, err
				}
			}
			if readable < run.Len() {
				b.Task.Record = readable
				here.Enter()
				return readable, run.Unreadable(readable)
			}
			return readable, nil
		}, err
	}
	return s
}
