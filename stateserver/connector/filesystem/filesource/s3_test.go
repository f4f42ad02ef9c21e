package filesource

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

// prefixOnlyS3 has the object in/a, and answers as S3 does for a key that may only read and list below in/ and empty/.
func prefixOnlyS3(w http.ResponseWriter, r *http.Request) {
	const listing, object = `<ListBucketResult>%s</ListBucketResult>`, `<Contents><Key>in/a</Key><Size>2</Size><ETag>"1"</ETag></Contents>`
	switch prefix := r.URL.Query().Get("prefix"); {
	case prefix == "in/":
		fmt.Fprintf(w, listing, object)
	case prefix == "empty/":
		fmt.Fprintf(w, listing, "")
	case r.URL.Path == "/lake/in/a":
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "a", time.Unix(1e9, 0), strings.NewReader("1\n"))
	default:
		http.Error(w, `<Error><Code>AccessDenied</Code></Error>`, http.StatusForbidden)
	}
}

// startS3 returns an environment whose bucket `lake` a handler serves.
func startS3(t *testing.T, handler http.HandlerFunc) *connector.Env {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	s3 := config.S3{Endpoint: server.URL, PathStyle: true, Region: "us-east-1", AccessKey: "test", SecretKey: "secretsecret"}
	storages, err := schemes.New(schemes.Config{S3: s3})
	require.NoError(t, err)
	roots, err := storage.ParseRoots([]string{"s3://lake"})
	require.NoError(t, err)
	return &connector.Env{Storages: storages, Roots: roots}
}

func TestS3_PermissionsForOnePrefixSuffice(t *testing.T) {
	env := startS3(t, prefixOnlyS3)
	src, err := newSource(connector.Spec{Topics: []string{"s3://lake/in"}, Properties: map[string]string{"format": "text"}}, env)
	require.NoError(t, err)
	sourcetest.Run(t, src, []string{`"1"`})

	for _, url := range []string{"s3://lake/empty", "s3://lake/other"} { // either may be a file that is denied
		p, err := parsePath(url, env)
		require.NoError(t, err)
		if _, err := p.list(t.Context(), func(*file) error { return nil }); !errors.Is(err, storage.ErrAccessDenied) {
			t.Errorf("%s gave %v, want that access is denied", url, err)
		}
	}
}

// rangeLog has the ranges for which objects were asked.
type rangeLog struct {
	sync.Mutex
	ranges []string
}

func (l *rangeLog) around(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/lake/in/a" {
			l.Lock()
			l.ranges = append(l.ranges, strings.TrimPrefix(r.Header.Get("Range"), "bytes="))
			l.Unlock()
		}
		handler(w, r)
	}
}

func (l *rangeLog) take() (ranges []string) {
	l.Lock()
	defer l.Unlock()
	ranges, l.ranges = l.ranges, nil
	return ranges
}

func TestS3_AProbeAsksForOneByteOrNone(t *testing.T) {
	var log rangeLog
	env := startS3(t, log.around(prefixOnlyS3))
	require.NoError(t, Connector{}.TestAccess(t.Context(), *listAccess(connector.Spec{}, "s3://lake/in"), env))
	if got := log.take(); got != nil {
		t.Errorf("the probe of a listing asks for the bytes %q, want none", got)
	}
	require.NoError(t, Connector{}.TestAccess(t.Context(), connector.Access{Properties: map[string]string{"directory": "s3://lake/in", "name": "a"}}, env))
	if got := log.take(); !slices.Equal(got, []string{"0-0"}) {
		t.Errorf("the probe of a file asks for the bytes %q, want only the first", got)
	}
}

func TestS3_AReaderThatSeeksAsksForLittleMoreThanItReads(t *testing.T) {
	const block, blocks = 64 << 10, 256
	var log rangeLog
	var text strings.Builder
	for i := range blocks {
		text.WriteString(strings.Repeat(fmt.Sprintf("%04d", i), block/4))
	}
	env := startS3(t, log.around(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "a", time.Unix(1e9, 0), strings.NewReader(text.String()))
	}))
	for name, c := range map[string]struct {
		blockAt  func(i int) int
		requests int
	}{
		"from the start":  {func(i int) int { return i }, 1},
		"from the middle": {func(i int) int { return (i + 1) % blocks }, 30},
		"by columns":      {func(i int) int { return blocks - 1 - i%8*blocks/8 - i/8 }, blocks},
	} {
		p := path{env: env, access: &connector.Access{}}
		content, err := openContent(t.Context(), newFile(p, "s3://lake/in", storage.DataFile{Name: "a", Size: block * blocks, Version: "1"}))
		require.NoError(t, err)
		for i, got := 0, make([]byte, block); i < blocks-1; i++ {
			offset := c.blockAt(i) * block
			if _, err := content.ReadAt(got, int64(offset)); err != nil || string(got) != text.String()[offset:][:block] {
				t.Fatalf("%s, the block at %d begins with %.8q, %v", name, offset, got, err)
			}
		}
		content.close()
		ranges, asked := log.take(), 0
		for _, r := range ranges {
			first, last := 0, block*blocks-1
			_, _ = fmt.Sscanf(r, "%d-%d", &first, &last) // either may be missing
			asked += last + 1 - first
		}
		if len(ranges) > c.requests || asked > block*blocks*5/4 {
			t.Errorf("%s, %d requests ask for %d bytes, want at most %d for about %d", name, len(ranges), asked, c.requests, block*blocks)
		}
	}
}
