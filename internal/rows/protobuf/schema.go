// Package protobuf converts between rows and Protobuf messages with Confluent's message indexes in front.
package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"iter"
	"maps"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/holdfast-io/holdfast/internal/rows"
)

const (
	googleType = `syntax = "proto3"; package google.type; `
	decimal    = `syntax = "proto3"; package confluent.type; message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }`
)

// builtIn holds the source of the common .proto files that a registry lets schemas import without a reference. The google/protobuf
// files are not listed here.
var builtIn = map[string]string{
	"google/type/date.proto":        googleType + `message Date { int32 year = 1; int32 month = 2; int32 day = 3; }`,
	"google/type/timeofday.proto":   googleType + `message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }`,
	"google/type/money.proto":       googleType + `message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }`,
	"google/type/latlng.proto":      googleType + `message LatLng { double latitude = 1; double longitude = 2; }`,
	"confluent/type/decimal.proto":  decimal,
	"confluent/types/decimal.proto": decimal,
	"confluent/meta.proto": `syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
		message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
		message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
		extend google.protobuf.FileOptions { Meta file_meta = 1088; }
		extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
		extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
		extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
		extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }`,
}

// Schema is a compiled file. It is safe for concurrent use.
type Schema struct {
	File protoreflect.FileDescriptor
	// isText is set if the schema was registered as text, and not as a descriptor.
	isText bool
}

// Parse compiles the text of a .proto file, or its descriptor in base64. Imports are never read from the disk.
func Parse(s rows.SchemaText) (*Schema, error) {
	const root = "registered schema"
	texts := maps.Clone(builtIn)
	for _, r := range s.References {
		texts[r.Name] = r.Text
	}
	texts[root] = s.Text
	find := func(path string) (protocompile.SearchResult, error) {
		text, ok := texts[path]
		if !ok {
			return protocompile.SearchResult{}, errors.New("the schema has no reference for the import " + path)
		}
		if b, err := base64.StdEncoding.DecodeString(text); err == nil {
			file := &descriptorpb.FileDescriptorProto{}
			err := proto.Unmarshal(b, file)
			file.Name = &path
			return protocompile.SearchResult{Proto: file}, err
		}
		return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
	}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(find)), MaxParallelism: 1}
	files, err := compiler.Compile(context.Background(), root)
	if err != nil {
		return nil, err
	}
	file, err := rebuild(files[0], new(protoregistry.Files))
	_, notBase64 := base64.StdEncoding.DecodeString(s.Text)
	return &Schema{file, notBase64 != nil}, err
}

// `countable` yields the messages that Confluent's message indexes can refer to, each with its index. The indexes refer to the
// registered form of the schema, and a schema registered as text has no messages for map entries.
func (s *Schema) countable(messages protoreflect.MessageDescriptors) iter.Seq2[int, protoreflect.MessageDescriptor] {
	return func(yield func(int, protoreflect.MessageDescriptor) bool) {
		index := 0
		for i := range messages.Len() {
			m := messages.Get(i)
			if s.isText && m.IsMapEntry() {
				continue
			}
			if !yield(index, m) {
				return
			}
			index++
		}
	}
}

// `rebuild` returns a copy of the file that uses the runtime's descriptors. The compiler's descriptors recompute their feature
// settings in every call.
func rebuild(file protoreflect.FileDescriptor, built *protoregistry.Files) (protoreflect.FileDescriptor, error) {
	if known, err := built.FindFileByPath(file.Path()); err == nil {
		return known, nil
	}
	for i := range file.Imports().Len() {
		if _, err := rebuild(file.Imports().Get(i), built); err != nil {
			return nil, err
		}
	}
	file, err := protodesc.NewFile(protodesc.ToFileDescriptorProto(file), built)
	if err != nil {
		return nil, err
	}
	return file, built.RegisterFile(file)
}
