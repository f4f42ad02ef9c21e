package grpctls

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-io/holdfast/internal/require"
)

// echo returns what a server in memory answers to a call without TLS that believes to go to an address: the header that came.
func echo(t *testing.T, b *Bearer, address string) *status.Status {
	lis := bufconn.Listen(1 << 16)
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error {
		return status.Error(codes.Aborted, strings.Join(metadata.ValueFromIncomingContext(s.Context(), "authorization"), ","))
	}))
	go func() { _ = server.Serve(lis) }() // until Stop
	defer server.Stop()
	conn, err := grpc.NewClient("passthrough:///memory", b.For(address), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return lis.DialContext(ctx) }))
	require.NoError(t, err)
	defer conn.Close()
	return status.Convert(conn.Invoke(t.Context(), "/a/b", &emptypb.Empty{}, &emptypb.Empty{}))
}

func TestToken_StaysOnThisMachineWithoutTLS(t *testing.T) {
	b, err := Token{Value: "secret"}.Open()
	require.NoError(t, err)
	for address, sent := range map[string]bool{
		"127.0.0.1:1": true, "[::1]:1": true, "localhost:1": true, "unix:///s": true,
		"node.invalid:1": false, "192.0.2.1:1": false, "localhost.invalid:1": false, "127.0.0.1.invalid:1": false, "unix.invalid:1": false,
	} {
		got := echo(t, b, address)
		if sent && got.Message() != "Bearer secret" || !sent && (got.Code() != codes.Unauthenticated || !strings.Contains(got.Message(), "is not sent to "+address)) {
			t.Errorf("%s: %v", address, got)
		}
	}
}

func TestToken_FileIsReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	var b *Bearer
	for _, c := range [][2]string{{"\ufefffirst\r\n", "first"}, {"Bearer second\n", "second"}, {"", "second"}} {
		err := os.WriteFile(file, []byte(c[0]), 0o600)
		if b == nil && err == nil {
			b, err = Token{File: file}.Open()
		}
		if got := echo(t, b, "localhost:1").Message(); err != nil || got != "Bearer "+c[1] {
			t.Errorf("%q is sent as %q (%v)", c[0], got, err)
		}
	}
}

func TestToken_BadSettingsAreNamed(t *testing.T) {
	for want, env := range map[string]map[string]string{
		"both HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE": {TokenVariable: "secret", TokenFileVariable: "file"},
		"HOLDFAST_TOKEN_FILE: open ":                  {TokenFileVariable: filepath.Join(t.TempDir(), "none")},
		"HOLDFAST_TOKEN has no token":                 {TokenVariable: "secret\nsecond line"},
	} {
		_, err := TokenFromEnvironment(func(name string) string { return env[name] }).Open()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
