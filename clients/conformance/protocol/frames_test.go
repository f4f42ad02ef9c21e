//go:build full

package protocol

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/clients/conformance"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// golden compares what the operator sends with frames.json.
var golden = []scenario{
	{"5.1", "messages are those of frames.json", func(r *rig) {
		r.partitions(1)
		r.produce("a")
		r.start(append([]string{"--bounded"}, exactlyOnce...)...)
		r.found1(&holdfastv1.DiscoverSplits{ResolveOffsets: true, RequestId: 9})
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StopOffset = new(int64(1)) })
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.barrier(1)
		r.cuts(1, 1)
		r.complete(1)
		r.await("Finished", func() bool { return r.finished != nil })
		sent := append(r.up, &holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_Hello{Hello: r.stream.Hello}})
		up, _, err := conformance.Frames()
		if err != nil {
			r.t.Fatal(err)
		}
		for _, f := range up {
			if f.Sent {
				r.sentGolden(f, sent)
			}
		}
	}},
}

// sentGolden looks for a golden message, but for its free fields, among what was sent.
func (r *rig) sentGolden(f conformance.Frame, sent []*holdfastv1.OperatorMessage) {
	r.t.Helper()
	want := content(f.Message, f.Free)
	var same []proto.Message
	for _, m := range sent {
		got := content(m, f.Free)
		if proto.Equal(got, want) {
			return
		}
		if got.ProtoReflect().Descriptor() == want.ProtoReflect().Descriptor() {
			same = append(same, got)
		}
	}
	r.fail("5.1", "no message is that of frames.json, %s:\n%v\nthere are instead:\n%v", f.Name, want, same)
}

// content returns a copy of what a message has in its oneof, without its free fields.
func content(m proto.Message, free []string) proto.Message {
	fields := m.ProtoReflect()
	which := fields.WhichOneof(fields.Descriptor().Oneofs().ByName("message"))
	inner := proto.Clone(fields.Get(which).Message().Interface())
	for _, path := range free {
		clearField(inner.ProtoReflect(), strings.Split(path, "."))
	}
	return inner
}

// clearField clears a field, or one of each message in a field.
func clearField(m protoreflect.Message, path []string) {
	field := m.Descriptor().Fields().ByName(protoreflect.Name(path[0]))
	switch {
	case field == nil:
		// Of another message than the golden one.
	case len(path) == 1:
		m.Clear(field)
	case field.IsList():
		for i := range m.Get(field).List().Len() {
			clearField(m.Get(field).List().Get(i).Message(), path[1:])
		}
	case m.Has(field):
		clearField(m.Mutable(field).Message(), path[1:])
	}
}

// remember keeps a message up for golden.
func (r *rig) remember(m *holdfastv1.OperatorMessage) {
	r.up = append(r.up, m)
	if len(r.up) > 1000 {
		r.up = slices.Clone(r.up[500:])
	}
}
