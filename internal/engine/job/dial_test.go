package job

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const proxyChild = "HOLDFAST_PROXY_TEST_CHILD"

// The connection to a node does not go through the proxy of the environment, which is read once
// in a process: so the test is one of its own.
func TestNodes_NoProxy(t *testing.T) {
	if os.Getenv(proxyChild) != "" {
		net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("nobody is asked") }}
		env := FromProcess()
		env.Addresses = []string{"n1.example.test:7070"}
		env.Complete()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if _, err := env.submitTo(ctx, env.Addresses[0], &holdfastv1.SubmitRequest{}); err == nil {
			t.Error("a node answered")
		}
		return
	}
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	called := make(chan struct{}, 1)
	go func() {
		if conn, err := proxy.Accept(); err == nil {
			called <- struct{}{}
			_ = conn.Close()
		}
	}()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestNodes_NoProxy$")
	child.Env = append(os.Environ(), proxyChild+"=1", "HTTPS_PROXY=http://"+proxy.Addr().String(), "NO_PROXY=")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	select {
	case <-called:
		t.Error("the proxy was asked for the way to a node")
	default:
	}
}
