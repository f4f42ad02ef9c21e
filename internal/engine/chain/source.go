package chain

import (
	"fmt"
	"reflect"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
)

// FromSource adds a source, and returns the stream of its deserialized records.
func FromSource[T any](env *Graph, uid string, src source.Source, deserialize func(source.Record) (T, error)) *Stream[T] {
	n := env.Add(&Node{UID: uid, Name: "Source: " + uid, Source: src})
	if IsNilValue(src) || deserialize == nil {
		env.Problem(fmt.Errorf("source %q needs a source and a deserializer", uid))
	} else {
		n.OnNodes = newNodeSource(n, reflect.TypeFor[T]())
	}
	if n.OnNodes != nil {
		return fromNodes(env, n, deserialize)
	}
	if rows, ok := src.(interface{ HasTimeColumn() bool }); ok {
		n.Timed = rows.HasTimeColumn()
	}
	s := StreamOf[T](env, n)
	n.Build = func(b *Builder) (func(*slot.Run) (int, error), error) {
		here := b.Place(uid)
		b.Runtime.ShowOriginals(n.Original)
		if n.Table {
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
					return fmt.Errorf("deserialize: %w", err)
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
					return i, fmt.Errorf("deserialize: %w", err)
				}
				if err := out(v); err != nil {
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
