package api

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	_ "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	_ "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	_ "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestProtocol compares services, messages and enumerations: those of clients, and those that nodes send each other
// and keep in the log, in snapshots and in checkpoints.
func TestProtocol(t *testing.T) {
	var today []string
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		if strings.HasPrefix(string(file.Package()), "holdfast.") {
			today = append(today, services(file)...)
			today = append(today, messages(file.Messages())...)
			today = append(today, enums(file.Enums())...)
		}
		return true
	})
	slices.Sort(today)
	check.Keeps(t, "protocol.txt", today)
}

func services(file protoreflect.FileDescriptor) []string {
	var out []string
	for i := range file.Services().Len() {
		methods := file.Services().Get(i).Methods()
		for j := range methods.Len() {
			m := methods.Get(j)
			out = append(out, fmt.Sprintf("rpc %s(%s%s) %s%s", m.FullName(),
				stream(m.IsStreamingClient()), m.Input().FullName(), stream(m.IsStreamingServer()), m.Output().FullName()))
		}
	}
	return out
}

func stream(yes bool) string {
	if yes {
		return "stream "
	}
	return ""
}

func messages(list protoreflect.MessageDescriptors) []string {
	var out []string
	for i := range list.Len() {
		m := list.Get(i)
		if m.IsMapEntry() {
			continue
		}
		out = append(out, "message "+string(m.FullName()))
		for j := range m.Fields().Len() {
			out = append(out, field(m.Fields().Get(j)))
		}
		out = append(out, messages(m.Messages())...)
		out = append(out, enums(m.Enums())...)
	}
	return out
}

func field(f protoreflect.FieldDescriptor) string {
	kind := typeOf(f)
	switch {
	case f.IsMap():
		kind = "map<" + typeOf(f.MapKey()) + ", " + typeOf(f.MapValue()) + ">"
	case f.IsList():
		kind = "repeated " + kind
	case f.HasOptionalKeyword():
		kind = "optional " + kind
	case f.ContainingOneof() != nil:
		kind = "oneof " + string(f.ContainingOneof().Name()) + " " + kind
	}
	return fmt.Sprintf("field %s = %d %s", f.FullName(), f.Number(), kind)
}

func typeOf(f protoreflect.FieldDescriptor) string {
	switch {
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return f.Kind().String()
}

func enums(list protoreflect.EnumDescriptors) []string {
	var out []string
	for i := range list.Len() {
		values := list.Get(i).Values()
		for j := range values.Len() {
			// Its full name has the enumeration's parent, not the enumeration.
			out = append(out, fmt.Sprintf("enum %s, %s = %d", list.Get(i).FullName(), values.Get(j).Name(), values.Get(j).Number()))
		}
	}
	return out
}
