package intake

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// Port reads the requests of a gRPC server through a gate. The server needs Stream as an interceptor, and the server's services
// must be registered through Registrar.
type Port struct {
	Gate *Gate
	// Paid is set for an in-process server, whose callers have already reserved memory for their requests.
	Paid bool
	// Identify identifies the caller before any message is read. An error ends the call. The returned context is passed to the
	// handler. Identify may be nil.
	Identify func(ctx context.Context, method string) (context.Context, error)
	// IsOpen reports whether anybody may call a method. Such a method takes only small messages. It may be nil.
	IsOpen func(method string) bool
	// LaterLimits maps each duplex method to the size limit for every message after the first. That limit may exceed
	// link.MaxMessageBytes.
	LaterLimits map[string]int
	// Received is called with each message and its size in bytes. It may be nil.
	Received func(m proto.Message, size int)
}

func (p *Port) isOpen(method string) bool { return p.IsOpen != nil && p.IsOpen(method) }

// identify returns an error unless the caller is known or the method is open.
func (p *Port) identify(ctx context.Context, method string) (context.Context, error) {
	if p.Identify == nil {
		return ctx, nil
	}
	known, err := p.Identify(ctx, method)
	switch {
	case err == nil:
		arrivalOf(ctx).identified()
		return known, nil
	case p.isOpen(method):
		return ctx, nil
	}
	return nil, err
}

// Registrar wraps the server so that the unary methods registered on the wrapper read their requests through the gate. An
// interceptor cannot do that, because gRPC decodes the request before calling any interceptor.
func (p *Port) Registrar(server *grpc.Server) *Registrar { return &Registrar{server, p} }

// Registrar is a gRPC server on which services are registered.
type Registrar struct {
	*grpc.Server
	port *Port
}

// RegisterService implements grpc.ServiceRegistrar.
func (r *Registrar) RegisterService(d *grpc.ServiceDesc, service any) {
	bounded := *d
	bounded.Methods = slices.Clone(d.Methods)
	for i, m := range d.Methods {
		name := "/" + d.ServiceName + "/" + m.MethodName
		bounded.Methods[i].Handler = func(service any, ctx context.Context, decode func(any) error, interceptor grpc.UnaryServerInterceptor) (any, error) {
			ctx, err := r.port.identify(ctx, name)
			if err != nil {
				return nil, err
			}
			if from := r.port.newReceiver(ctx, unary); from != nil {
				defer from.close()
				decode = from.receive
			}
			return m.Handler(service, ctx, decode, interceptor)
		}
	}
	r.Server.RegisterService(&bounded, service)
}

// Stream is a grpc.StreamServerInterceptor.
func (p *Port) Stream(service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if service == nil { // the method is unknown, and its handler reads nothing
		return handler(service, stream)
	}
	ctx, err := p.identify(stream.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	k := download
	switch {
	case info.IsClientStream && info.IsServerStream:
		k = duplex
	case info.IsClientStream:
		k = upload
		if !p.Gate.uploads.TryAcquire(1) {
			return failure.Status(failure.Overloaded(fmt.Sprintf(
				"this node is receiving %d savepoints, as many as its memory allows; try again, or go to another node", p.Gate.maxUploads)))
		}
		defer p.Gate.uploads.Release(1)
	}
	from := p.newReceiver(ctx, k)
	if from == nil {
		return handler(service, stream)
	}
	defer from.close()
	return handler(service, boundedStream{stream, from})
}

type boundedStream struct {
	grpc.ServerStream
	from *receiver
}

// Context implements grpc.ServerStream.
func (s boundedStream) Context() context.Context { return s.from.ctx }

// RecvMsg implements grpc.ServerStream.
func (s boundedStream) RecvMsg(m any) error { return s.from.receive(m) }
