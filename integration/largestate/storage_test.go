//go:build full

package largestate

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

const (
	storageDelay          = 20 * time.Millisecond
	storageBytesPerSecond = 100e6
)

// distantStorage starts an empty S3 server, and a proxy for it that adds the delay and the limit of a network.
// It returns the proxy's URL and the line of downloads.
func distantStorage(t *testing.T) (string, *line) {
	script, dir := filepath.Join(harness.ModuleRoot(t), "integration/s3/s3.sh"), t.TempDir()
	out, err := exec.Command(script, "up", "--dir", dir).Output()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, exec.Command(script, "down", "--dir", dir, "--hard").Run()) })
	server, err := url.Parse(strings.TrimSpace(string(out)))
	require.NoError(t, err)
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "secretsecret", "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	var up, down line
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			<-time.After(storageDelay)
			r.Out.URL.Scheme, r.Out.URL.Host = server.Scheme, server.Host
			if r.Out.Body != nil {
				r.Out.Body = paced{r.Out.Body, &up}
			}
		},
		ModifyResponse: func(r *http.Response) error {
			if r.Request.Method == http.MethodPut || r.Request.Method == http.MethodPost {
				go flush(filepath.Join(dir, "buckets", r.Request.URL.Path))
			}
			r.Body = paced{r.Body, &down}
			return nil
		},
		Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
		ErrorLog:  log.New(io.Discard, "", 0), // killed processes break their requests
	})
	t.Cleanup(proxy.Close)
	return proxy.URL, &down
}

// flush writes an object to the disk. The server shares the disk with the nodes, and would otherwise flood it with gigabytes at once.
func flush(path string) {
	if f, err := os.Open(path); err == nil {
		_ = f.Sync()
		f.Close()
	}
}

// line is one direction of the network, which all requests share.
type line struct {
	mu    sync.Mutex
	free  time.Time
	bytes atomic.Int64
}

// paced reads a body at the rate of a line.
type paced struct {
	io.ReadCloser
	line *line
}

func (p paced) Read(b []byte) (int, error) {
	n, err := p.ReadCloser.Read(b)
	p.line.bytes.Add(int64(n))
	p.line.mu.Lock()
	wait := max(time.Until(p.line.free), 0) + time.Duration(float64(n)/storageBytesPerSecond*float64(time.Second))
	p.line.free = time.Now().Add(wait)
	p.line.mu.Unlock()
	if wait > 10*time.Millisecond { // shorter timers would be late, and lower the rate
		<-time.After(wait - 5*time.Millisecond)
	}
	return n, err
}
