package s3

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/s3/s3test"
	"github.com/holdfast-io/holdfast/stateserver/storage/storagetest"
)

// config reaches a server of the test, and looks nowhere for credentials.
func config(server *s3test.Server) Config {
	return Config{Endpoint: server.URL, Region: "us-east-1", AccessKey: "made", SecretKey: "up"}
}

// impatient is like config, but soon gives a silent server up. Any of its requests may time out on a busy machine.
func impatient(server *s3test.Server) Config {
	c := config(server)
	c.Timeout = 300 * time.Millisecond
	return c
}

func openBucket(t *testing.T, c Config, url string) storage.Storage {
	t.Helper()
	scheme, err := NewScheme(c)
	require.NoError(t, err)
	return openIn(t, scheme, url)
}

func openIn(t *testing.T, scheme *Scheme, url string) storage.Storage {
	t.Helper()
	s, err := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"s3": scheme}).Open(t.Context(), url)
	require.NoError(t, err)
	return s
}

func TestS3_Suite(t *testing.T) {
	server := s3test.New(t)
	c := config(server)
	n := 0
	storagetest.Run(t, storagetest.Config{
		Open: func(t *testing.T) storage.Storage {
			n++
			return openBucket(t, c, "s3://bucket/dir-"+strings.Repeat("x", n))
		},
		Reopen: func(t *testing.T, s storage.Storage) storage.Storage { return openBucket(t, c, s.URL()) },
		Large:  12 << 20,
	})
}

// A server that stops in the middle of a file and keeps the connection is asked again for
// the rest.
func TestS3_StalledBody(t *testing.T) {
	server := s3test.New(t)
	contents := storagetest.Contents(1, 100_000)
	h := storagetest.Write(t, openBucket(t, config(server), "s3://bucket/p"), "f", contents)
	s := openBucket(t, impatient(server), "s3://bucket/p")
	server.Inject(s3test.Times(2, s3test.On(http.MethodGet, s3test.Stall())))
	began := time.Now()
	got, err := storage.ReadAll(t.Context(), storage.WithRetry(s, storage.DefaultRetry), storage.Handle{File: &h})
	if err != nil || !bytes.Equal(got, contents) {
		t.Errorf("%d of %d bytes after %s, %v", len(got), len(contents), time.Since(began), err)
	}
}

// A server that takes connections and says nothing is an error that may heal.
func TestS3_SilentServer(t *testing.T) {
	server := s3test.New(t)
	s := openBucket(t, impatient(server), "s3://bucket/p")
	server.Inject(s3test.Silent())
	if _, err := s.Stat(t.Context(), "f"); err == nil || storage.Permanent(err) {
		t.Errorf("stat: %v", err)
	}
}

// What passes by itself is tried again, whatever the server says in the meantime.
func TestS3_PassesByItself(t *testing.T) {
	for name, f := range map[string]s3test.Fault{
		"too many requests": s3test.Refuse(http.StatusServiceUnavailable, "SlowDown", "Please reduce your request rate."),
		"its own error":     s3test.Refuse(http.StatusInternalServerError, "InternalError", "We encountered an internal error."),
		"a slow client":     s3test.Refuse(http.StatusBadRequest, "RequestTimeout", "Your socket connection to the server was not read from."),
		"a new bucket":      s3test.Refuse(http.StatusTemporaryRedirect, "TemporaryRedirect", "You are being redirected to the bucket while DNS updates."),
		"a conflict":        s3test.Refuse(http.StatusConflict, "OperationAborted", "A conflicting conditional operation is currently in progress."),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := s3test.New(t)
			s := openBucket(t, config(server), "s3://bucket/p")
			server.Inject(s3test.Times(6, f)) // more than one request is sent
			soon := storage.RetryPolicy{Initial: time.Millisecond, Max: time.Millisecond, Elapsed: await.Patience()}
			_, err := storage.Put(t.Context(), s, "f", soon, func(w io.Writer) error { _, err := w.Write([]byte("x")); return err })
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// What never heals is told at once.
func TestS3_NeverHeals(t *testing.T) {
	for name, c := range map[string]struct {
		fault s3test.Fault
		text  string
	}{
		"another region": {s3test.Refuse(http.StatusMovedPermanently, "PermanentRedirect", "The bucket must be addressed using another endpoint."), "set s3.region"},
		"a disabled key": {s3test.Refuse(http.StatusBadRequest, "KMS.DisabledException", "The key is disabled."), "look at the key of s3.sse.kms.key-id"},
		"no right":       {s3test.Refuse(http.StatusForbidden, "AccessDenied", "Access Denied."), "let the key of the nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			server := s3test.New(t)
			server.Inject(c.fault)
			err := storage.Probe(t.Context(), openBucket(t, config(server), "s3://bucket/p"))
			if !storage.Permanent(err) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("probe: %v", err)
			}
		})
	}
	scheme, err := NewScheme(config(s3test.New(t)))
	require.NoError(t, err)
	for _, url := range []string{"s3://My_Bucket!/p", "s3://ab/p"} {
		_, err := storage.NewRegistry(storage.AnyRoot(), map[string]storage.Scheme{"s3": scheme}).Open(t.Context(), url)
		if !errors.Is(err, storage.ErrInvalidName) {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// Credentials that the server calls expired are asked for again at their source.
func TestS3_ExpiredCredentials(t *testing.T) {
	server := s3test.New(t)
	scheme, err := NewScheme(config(server))
	require.NoError(t, err)
	r := &role{v: key("old", time.Time{})}
	scheme.keys.sources = []source{{name: "a role", Provider: r}}
	s := openIn(t, scheme, "s3://bucket/p")
	server.Inject(func(sv *s3test.Server, w http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.Header.Get("Authorization"), "Credential=old/") &&
			s3test.Refuse(http.StatusBadRequest, "ExpiredToken", "The provided token has expired.")(sv, w, r)
	})
	if err := storage.Probe(t.Context(), s); err == nil || storage.Permanent(err) {
		t.Errorf("with credentials that have expired: %v", err)
	}
	r.v = key("new", time.Time{})
	if err := storage.Probe(t.Context(), s); err != nil {
		t.Errorf("with new ones: %v", err)
	}
}

// A role that does not answer in the moment of a renewal harms nobody.
func TestS3_CredentialsHiccup(t *testing.T) {
	server := s3test.New(t)
	scheme, err := NewScheme(config(server))
	require.NoError(t, err)
	r := &role{err: errors.New("503 throttled")}
	scheme.keys.sources = []source{{name: "a role", Provider: r, must: true}}
	s := openIn(t, scheme, "s3://bucket/p")
	err = storage.Probe(t.Context(), s)
	if !errors.Is(err, storage.ErrUnavailable) || !strings.Contains(err.Error(), "a role has no credentials now: 503 throttled") {
		t.Errorf("without credentials: %v", err)
	}
	r.v, r.err = key("k", time.Now().Add(time.Hour)), nil
	if err := storage.Probe(t.Context(), s); err != nil {
		t.Error(err)
	}
	r.err, r.expired = errors.New("503 throttled"), true
	if err := storage.Probe(t.Context(), s); err != nil {
		t.Errorf("while the role cannot be renewed: %v", err)
	}
}

// Every file has the headers that a bucket's policy may demand.
func TestS3_Headers(t *testing.T) {
	for _, c := range []struct {
		change func(*Config)
		want   map[string]string
	}{
		{func(c *Config) { c.Encryption = "sse-s3" }, map[string]string{"X-Amz-Server-Side-Encryption": "AES256"}},
		{func(c *Config) { c.Encryption, c.KMSKey = "SSE-KMS", "arn:k" }, map[string]string{
			"X-Amz-Server-Side-Encryption": "aws:kms", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id": "arn:k",
		}},
		{func(c *Config) { c.ACL = "BucketOwnerFullControl" }, map[string]string{"X-Amz-Acl": "bucket-owner-full-control"}},
		{func(c *Config) { c.ACL = "bucket-owner-read" }, map[string]string{"X-Amz-Acl": "bucket-owner-read"}},
		{func(c *Config) { c.SessionToken = "tok" }, map[string]string{"X-Amz-Security-Token": "tok"}},
	} {
		server := s3test.New(t)
		conf := config(server)
		c.change(&conf)
		s := openBucket(t, conf, "s3://bucket/p")
		storagetest.Write(t, s, "small", nil)
		storagetest.Write(t, s, "large", storagetest.Contents(1, singlePut+1))
		checked := 0
		for _, r := range server.Requests() {
			begins := r.Method == http.MethodPut && strings.HasSuffix(r.Path, "/small") || strings.HasPrefix(r.Query, "uploads=")
			if !begins {
				continue
			}
			checked++
			for k, v := range c.want {
				if got := r.Header.Get(k); got != v {
					t.Errorf("%s %s has %s %q, want %q", r.Method, r.Path, k, got, v)
				}
			}
		}
		if checked != 2 {
			t.Errorf("%d files were begun, want 2", checked)
		}
	}
}

// A bucket with Object Lock wants the hash of each body: it gets it from then on.
func TestS3_ObjectLock(t *testing.T) {
	server := s3test.New(t)
	server.Inject(func(s *s3test.Server, w http.ResponseWriter, r *http.Request) bool {
		return r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "" && s3test.Refuse(http.StatusBadRequest, "InvalidRequest",
			"Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters")(s, w, r)
	})
	c := config(server)
	if err := storage.Probe(t.Context(), openBucket(t, c, "s3://bucket/p")); err != nil {
		t.Error(err)
	}
	contents := storagetest.Contents(1, 2*singlePut)
	_, err := storage.Put(t.Context(), openBucket(t, c, "s3://bucket/q"), "large", storage.DefaultRetry, func(w io.Writer) error {
		_, err := w.Write(contents)
		return err
	})
	if err != nil {
		t.Errorf("a file in parts: %v", err)
	}
}

// Where the bucket stands is as set; no request is sent for this.
func TestS3_Addresses(t *testing.T) {
	for _, c := range []struct {
		cfg  Config
		want string
	}{
		{Config{Endpoint: "http://store.example:9000"}, "http://store.example:9000/bucket/k"},
		{Config{Endpoint: "http://store.example:9000", PathStyle: true}, "http://store.example:9000/bucket/k"},
		{Config{Endpoint: "http://store.example:9000", HostStyle: true}, "http://bucket.store.example:9000/k"},
		{Config{Endpoint: "http://127.0.0.1:9000", HostStyle: true}, "http://127.0.0.1:9000/bucket/k"},
		{Config{}, "https://bucket.s3.dualstack.eu-west-1.amazonaws.com/k"},
		{Config{Endpoint: "s3.eu-west-1.amazonaws.com"}, "https://bucket.s3.eu-west-1.amazonaws.com/k"},
	} {
		c.cfg.Region, c.cfg.AccessKey, c.cfg.SecretKey = "eu-west-1", "made", "up"
		scheme, err := NewScheme(c.cfg)
		require.NoError(t, err)
		u, err := scheme.core.Presign(t.Context(), http.MethodGet, "bucket", "k", time.Minute, nil)
		require.NoError(t, err)
		u.RawQuery = ""
		if u.String() != c.want {
			t.Errorf("%+v asks %s, want %s", c.cfg, u, c.want)
		}
	}
}
