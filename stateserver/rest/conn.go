package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/intake"
)

// checkedConn is the gateway's connection to the node. It validates each request's query parameters, because the connection is the
// only place where the generated handlers expose the request as a message.
type checkedConn struct{ grpc.ClientConnInterface }

// Invoke implements [grpc.ClientConnInterface].
func (c checkedConn) Invoke(ctx context.Context, method string, in, out any, opts ...grpc.CallOption) error {
	if err := checkQuery(ctx, in); err != nil {
		return err
	}
	if m, ok := in.(proto.Message); ok {
		if err := intake.CheckSize(m); err != nil {
			return err
		}
	}
	return c.ClientConnInterface.Invoke(ctx, method, in, out, opts...)
}

// NewStream implements [grpc.ClientConnInterface].
func (c checkedConn) NewStream(ctx context.Context, d *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := c.ClientConnInterface.NewStream(ctx, d, method, opts...)
	if err != nil || d.ClientStreams {
		return s, err
	}
	return answers{s}, nil
}

// `answers` wraps a server-streaming call, which has one request and many responses.
type answers struct{ grpc.ClientStream }

// SendMsg implements [grpc.ClientStream].
func (s answers) SendMsg(m any) error {
	if err := checkQuery(s.Context(), m); err != nil {
		return err
	}
	return s.ClientStream.SendMsg(m)
}

// Header returns the stream's header. If the stream fails before its first response, Header returns that error, so that the failure
// looks like that of a unary call.
func (s answers) Header() (metadata.MD, error) {
	md, err := s.ClientStream.Header()
	if md == nil && err == nil {
		if err = s.RecvMsg(&emptypb.Empty{}); errors.Is(err, io.EOF) {
			err = nil
		}
	}
	return md, err
}

type queryKey struct{}

func withQuery(ctx context.Context, query url.Values) context.Context {
	return context.WithValue(ctx, queryKey{}, query)
}

// checkQuery refuses a query parameter that is not a field of the request. The gateway would ignore such a parameter, so a
// misspelled state.checkpoint_id would read live state.
func checkQuery(ctx context.Context, request any) error {
	query, _ := ctx.Value(queryKey{}).(url.Values)
	m, ok := request.(proto.Message)
	if !ok {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if !hasField(m.ProtoReflect().Descriptor(), name) {
			name = failure.Cut(name, failure.MaxShownBytes)
			return failure.InvalidRequest(name, fmt.Sprintf("this route has no parameter %q; %s lists those that it has", name, descriptionPath))
		}
	}
	return nil
}

// hasField reports whether m has the field at the given path, such as state.checkpoint_id.
func hasField(m protoreflect.MessageDescriptor, path string) bool {
	for name := range strings.SplitSeq(path, ".") {
		if m == nil {
			return false
		}
		f := m.Fields().ByTextName(name)
		if f == nil {
			f = m.Fields().ByJSONName(name)
		}
		if f == nil {
			return false
		}
		m = f.Message()
	}
	return true
}
