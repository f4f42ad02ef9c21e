package intake

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// smallGate has room for one request of the largest size.
func smallGate() *Gate { return NewGate(budget.New("n1", 64<<20), 150<<20) }

func operators(n int) *holdfastv1.SubmitRequest {
	return &holdfastv1.SubmitRequest{Spec: &holdfastv1.JobSpec{Operators: slices.Repeat([]*holdfastv1.Operator{{}}, n)}}
}

func entries(n int) *holdfastv1.WriteSnapshotRequest {
	all := slices.Repeat([]*holdfastv1.StateEntry{{Key: make([]byte, 8), Value: make([]byte, 8)}}, n)
	return &holdfastv1.WriteSnapshotRequest{Part: &holdfastv1.WriteSnapshotRequest_Entries{Entries: &holdfastv1.EntriesOfState{Entries: all}}}
}

func heapBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestEstimates_AreCloseToTheRealSize(t *testing.T) {
	const n = 50_000
	properties := map[string]string{}
	for i := range n {
		properties[string(rune(0x10000+i))] = ""
	}
	for name, m := range map[string]proto.Message{
		"empty operators": operators(n), "small entries": entries(n),
		"empty keys": &holdfastv1.GetRequest{Keys: make([][]byte, n)},
		"a map":      &holdfastv1.RedirectSinkRequest{Properties: properties},
		"numbers":    &holdfastv1.DiscardOutputRequest{Records: make([]uint64, 8*n)},
	} {
		wire, _ := proto.Marshal(m)
		text, _ := protojson.Marshal(m)
		decoded, before := m.ProtoReflect().New().Interface(), heapBytes()
		require.NoError(t, proto.Unmarshal(wire, decoded))
		actual := heapBytes() - before
		runtime.KeepAlive([]any{decoded, wire})
		ofWire, _ := shapeOf(m.ProtoReflect().Descriptor()).decodedBytes(wire, 0)
		scan := jsonScan{objectBytes: ElementBytes(m)}
		scan.feed(text)
		if ofJSON := scan.expansion + int64(len(text)); ofWire < actual*3/4 || ofWire > 3*actual || ofJSON < actual*3/4 || ofJSON > 8*actual {
			t.Errorf("%s take %d bytes; the estimates are %d from the wire and %d from JSON", name, actual, ofWire, ofJSON)
		}
	}
}

// jobs answers Submit with the number of operators. It holds a call with a release until free is closed.
type jobs struct {
	holdfastv1.UnimplementedJobServiceServer
	holdfastv1.UnimplementedStateServiceServer
	held, free chan struct{}
}

func (j *jobs) Submit(_ context.Context, r *holdfastv1.SubmitRequest) (*holdfastv1.SubmitResponse, error) {
	if r.Release != "" {
		j.held <- struct{}{}
		<-j.free
	}
	return &holdfastv1.SubmitResponse{Streams: uint32(len(r.GetSpec().GetOperators()))}, nil
}

func (*jobs) WriteSnapshot(s holdfastv1.StateService_WriteSnapshotServer) error {
	for {
		if _, err := s.Recv(); errors.Is(err, io.EOF) {
			return s.SendAndClose(&holdfastv1.WriteSnapshotResponse{})
		} else if err != nil {
			return err
		}
	}
}

// serve starts a server that knows every caller without the header "stranger".
func serve(t *testing.T, g *Gate) (*jobs, *grpc.ClientConn) {
	port := &Port{Gate: g, Identify: func(ctx context.Context, _ string) (context.Context, error) {
		if metadata.ValueFromIncomingContext(ctx, "stranger") != nil {
			return ctx, status.Error(codes.Unauthenticated, "who is it")
		}
		return ctx, nil
	}}
	server, service := grpc.NewServer(append(Throttle(nil), grpc.StreamInterceptor(port.Stream))...), &jobs{held: make(chan struct{}, 1), free: make(chan struct{})}
	holdfastv1.RegisterJobServiceServer(port.Registrar(server), service)
	holdfastv1.RegisterStateServiceServer(port.Registrar(server), service)
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = server.Serve(lis) }()
	t.Cleanup(server.Stop)
	conn, err := grpc.NewClient("passthrough:///"+lis.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return service, conn
}

func wantStatus(t *testing.T, err error, code codes.Code, text string) {
	t.Helper()
	if st := status.Convert(err); st.Code() != code || !strings.Contains(st.Message(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func wantAllRoomBack(t *testing.T, g *Gate) {
	t.Helper()
	for p, all := range map[pool]int64{g.bodies: 1 << 30, g.expansions: g.maxExpansion, fixedPool{g.uploads}: g.maxUploads} {
		await.Until(t, time.Minute, "all room to be given back", func() bool {
			release, ok := p.TryTake(all)
			if ok {
				release()
			}
			return ok
		})
	}
}

func TestPort_ReadsWhatFitsAndRefusesTheRest(t *testing.T) {
	g := smallGate()
	_, conn := serve(t, g)
	client := holdfastv1.NewJobServiceClient(conn)
	for _, options := range [][]grpc.CallOption{nil, {grpc.UseCompressor(gzip.Name)}} {
		if answer, err := client.Submit(t.Context(), operators(20_000), options...); answer.GetStreams() != 20_000 {
			t.Errorf("got %v, %v", answer, err)
		}
		_, err := client.Submit(t.Context(), operators(1_000_000), options...)
		wantStatus(t, err, codes.ResourceExhausted, "send fewer elements")
		_, err = client.Submit(t.Context(), &holdfastv1.SubmitRequest{SubmissionId: strings.Repeat("x", 5<<20)}, options...)
		wantStatus(t, err, codes.ResourceExhausted, "at most 4194304 are allowed")
	}
	groups := &emptypb.Empty{}
	groups.ProtoReflect().SetUnknown(bytes.Repeat([]byte{0xfb, 0x01}, 100_000))
	wantStatus(t, conn.Invoke(t.Context(), holdfastv1.JobService_Submit_FullMethodName, groups, groups), codes.InvalidArgument, "are not a valid")
	// The caller is refused, and not the message: nobody has looked at that.
	_, err := client.Submit(metadata.AppendToOutgoingContext(t.Context(), "stranger", "yes"), operators(1_000_000))
	wantStatus(t, err, codes.Unauthenticated, "who is it")

	upload, err := holdfastv1.NewStateServiceClient(conn).WriteSnapshot(t.Context())
	for i := 0; i < 2 && err == nil; i++ {
		err = upload.Send(entries(190_000)) // a full message of small entries
	}
	if _, closed := upload.CloseAndRecv(); err != nil || closed != nil {
		t.Errorf("an upload: %v, %v", err, closed)
	}
	wantAllRoomBack(t, g)
}

func TestPort_WithoutRoomOnlySmallCallsPass(t *testing.T) {
	g := smallGate()
	service, conn := serve(t, g)
	client, large := holdfastv1.NewJobServiceClient(conn), &holdfastv1.SubmitRequest{Release: strings.Repeat("x", 4<<20-8)}
	first := make(chan error)
	go func() {
		_, err := client.Submit(t.Context(), large)
		first <- err
	}()
	<-service.held
	_, err := client.Submit(t.Context(), large)
	wantStatus(t, err, codes.ResourceExhausted, "try again")
	if _, err := client.Submit(t.Context(), operators(3)); err != nil {
		t.Errorf("a small call: %v", err)
	}
	close(service.free)
	if err := <-first; err != nil {
		t.Error(err)
	}
	wantAllRoomBack(t, g)
}

func TestPort_ASenderThatStallsLosesItsRoom(t *testing.T) {
	g := smallGate()
	g.readLimit = 50 * time.Millisecond
	_, conn := serve(t, g)
	s, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ClientStreams: true}, holdfastv1.JobService_Submit_FullMethodName)
	require.NoError(t, err)
	_ = s.SendMsg(operators(20_000)) // and the request never ends
	wantStatus(t, s.RecvMsg(&emptypb.Empty{}), codes.DeadlineExceeded, "did not arrive")
	wantAllRoomBack(t, g)
}

func bodyOf(g *Gate, r io.Reader) *Body {
	return g.NewBody(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", r))
}

func TestBody_CutsMessagesApart(t *testing.T) {
	messages := []string{`{"a":"}\"{\\"}`, "\n[1,{}]", ` {"large":"` + strings.Repeat("x", 3*smallBytes) + `"}`, "{}"}
	g := smallGate()
	b := bodyOf(g, iotest.OneByteReader(strings.NewReader(strings.Join(messages, "")+"\n")))
	for _, want := range messages {
		if got, err := b.Next(1<<20, 100); string(got) != want {
			t.Fatalf("got %.50s, %v; want %.50s", got, err, want)
		}
	}
	if _, err := b.Next(1<<20, 100); !errors.Is(err, io.EOF) {
		t.Errorf("after the last message: %v", err)
	}
	wantAllRoomBack(t, g)
}

func TestBody_WaitsForRoom(t *testing.T) {
	g, large := smallGate(), `["`+strings.Repeat("x", 7<<20)+`"]`
	first := bodyOf(g, strings.NewReader(large))
	if _, err := first.Next(8<<20, 100); err != nil {
		t.Fatal(err)
	}
	g.waitLimit = time.Millisecond
	_, err := bodyOf(g, strings.NewReader(large)).Next(8<<20, 100)
	wantStatus(t, err, codes.ResourceExhausted, "try again")

	g.waitLimit = time.Minute
	second := make(chan error)
	go func() {
		b := bodyOf(g, strings.NewReader(large))
		defer b.Close()
		_, err := b.Next(8<<20, 100)
		second <- err
	}()
	await.Until(t, time.Minute, "the second request to wait", func() bool { return g.waiting.Load() == 1 })
	first.Close()
	if err := <-second; err != nil {
		t.Error(err)
	}
	wantAllRoomBack(t, g)
}

// FuzzScans checks that the scans refuse nothing that the decoders accept, but for groups and deep nesting.
func FuzzScans(f *testing.F) {
	wire, _ := proto.Marshal(operators(2))
	f.Add(wire)
	f.Add([]byte(`{"a":[1,"]\\",{}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		m := &holdfastv1.SubmitRequest{}
		shape := shapeOf(m.ProtoReflect().Descriptor())
		shape.decodedBytes(b, 0)
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(b, m) == nil {
			known, _ := proto.Marshal(m)
			if _, ok := shape.decodedBytes(known, 0); !ok {
				t.Errorf("%x is a message", known)
			}
		}
		var scan jsonScan
		n := scan.feed(b)
		if text := bytes.TrimSpace(b); json.Valid(b) && text[0] == '{' && scan.depth <= maxDepth && (!scan.complete || len(bytes.TrimSpace(b[n:])) > 0) {
			t.Errorf("%q ends after %d bytes", b, n)
		}
	})
}
