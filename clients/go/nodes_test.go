package holdfast

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

// environmentOf returns what a program gets that says nothing, beside this file of the current
// local cluster.
func environmentOf(t *testing.T, local string, options ...Option) (*StreamExecutionEnvironment, *safeBuffer) {
	t.Helper()
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_CONFIG_HOME", filepath.Join(home, "config"))
	t.Setenv("HOLDFAST_CONFIG", "")
	if local != "" {
		dir := filepath.Join(home, "config", "holdfast")
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "local.json"), []byte(local), 0o600))
	}
	out := &safeBuffer{}
	return GetExecutionEnvironment(append(options, WithLogger(slog.New(slog.NewTextHandler(out, nil))))...), out
}

type safeBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *safeBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *safeBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func TestNodes_WhichAreTried(t *testing.T) {
	const local = `{"version":1,"dir":"/c","addresses":["127.0.0.1:1","127.0.0.1:2"]}`
	for _, c := range []struct {
		name, variable, file string
		options              []Option
		want                 []string
		says                 string
	}{
		{name: "nothing", want: []string{DefaultAddress}},
		{name: "a local cluster", file: local, want: []string{"127.0.0.1:1", "127.0.0.1:2"}},
		{name: "a variable", file: local, variable: "a:1, b:2", want: []string{"a:1", "b:2"}},
		{name: "the program", file: local, variable: "a:1", options: []Option{WithAddresses("c:3")}, want: []string{"c:3"}},
		{name: "another machine", file: `{"version":1,"dir":"/c","addresses":["192.0.2.1:7070"]}`, want: []string{DefaultAddress}, says: "not a loopback address"},
		{name: "a later version", file: `{"version":9}`, want: []string{DefaultAddress}, says: "version 9"},
		{name: "no JSON", file: `{`, want: []string{DefaultAddress}, says: "is ignored"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("HOLDFAST_ADDRESS", c.variable)
			e, out := environmentOf(t, c.file, c.options...)
			if !slices.Equal(e.job.Addresses, c.want) {
				t.Errorf("addresses %q, want %q", e.job.Addresses, c.want)
			}
			if got := out.String(); !strings.Contains(got, c.says) || c.says == "" && got != "" {
				t.Errorf("the log says %q, want %q", got, c.says)
			}
		})
	}
}

// gRPC would dial port 443 of an address without one.
func TestNodes_AddressWithoutAPort(t *testing.T) {
	t.Setenv("HOLDFAST_ADDRESS", "localhost")
	e, _ := environmentOf(t, "")
	err := e.Execute(context.Background(), "job")
	if err == nil || !strings.Contains(err.Error(), `the address "localhost" has no port`) || ExitCode(err) != ExitRefused {
		t.Errorf("%v, exit code %d", err, ExitCode(err))
	}
}

// Whoever has set no address is told which one is tried, also where something takes the
// connection and never answers.
func TestNodes_SaysWhatIsTried(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	t.Setenv("HOLDFAST_ADDRESS", "")
	e, out := environmentOf(t, `{"version":1,"dir":"/c","addresses":["`+l.Addr().String()+`"]}`)
	numbers(e, "s")
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- e.Execute(ctx, "job") }()
	want := "no address was set; trying " + l.Addr().String() + " (the local cluster in /c)"
	await.Until(t, time.Minute, "the log to say "+want, func() bool { return strings.Contains(out.String(), want) }, out.String)
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("Execute returned %v", err)
	}
}
