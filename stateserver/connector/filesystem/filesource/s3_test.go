package filesource

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

func TestK15_S3PassesTheSuite(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds and starts an S3 server, so it runs only without -short")
	}
	const script = "../../../../integration/s3/s3.sh"
	dir, env := t.TempDir(), &connector.Env{}
	t.Cleanup(func() { require.NoError(t, exec.Command(script, "down", "--hard", "--dir", dir).Run()) })
	endpoint, err := exec.Command(script, "up", "--dir", dir, "--bucket", "lake").Output()
	require.NoError(t, err)
	s3 := config.S3{Endpoint: strings.TrimSpace(string(endpoint)), PathStyle: true, Region: "us-east-1", AccessKey: "test", SecretKey: "secretsecret"}
	env.Storages, err = schemes.New(schemes.Config{S3: s3})
	require.NoError(t, err)
	env.Roots, err = storage.ParseRoots([]string{"s3://lake"})
	require.NoError(t, err)
	store, err := env.OpenDirectory("s3://lake")
	require.NoError(t, err)
	for name, text := range map[string]string{"in/a b+c": "1\n2", "in/x/y": "3", "in/_hidden": "no", "input": "no", "top.txt": "4", "one/file": "5", "one/file2": "no"} {
		require.NoError(t, store.PutIfAbsent(t.Context(), name, []byte(text)))
	}
	paths := []string{"s3://lake/in", "s3://lake/*.txt", "s3://lake/one/file", "s3a://lake/in/**/y"}
	src, err := newSource(connector.Spec{Topics: paths, Properties: map[string]string{"format": "text"}}, env)
	require.NoError(t, err)
	sourcetest.Run(t, src, strings.Fields(`"1" "2" "3" "4" "5"`))
}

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

func TestS3_PermissionsForOnePrefixSuffice(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(prefixOnlyS3))
	defer server.Close()
	s3 := config.S3{Endpoint: server.URL, PathStyle: true, Region: "us-east-1", AccessKey: "test", SecretKey: "secretsecret"}
	storages, err := schemes.New(schemes.Config{S3: s3})
	require.NoError(t, err)
	roots, err := storage.ParseRoots([]string{"s3://lake"})
	require.NoError(t, err)
	env := &connector.Env{Storages: storages, Roots: roots}
	src, err := newSource(connector.Spec{Topics: []string{"s3://lake/in"}, Properties: map[string]string{"format": "text"}}, env)
	require.NoError(t, err)
	sourcetest.Run(t, src, []string{`"1"`})

	for _, url := range []string{"s3://lake/empty", "s3://lake/other"} { // either may be a file that is denied
		p, err := parsePath(url, env)
		require.NoError(t, err)
		if err := p.list(t.Context(), func(*file) error { return nil }); !errors.Is(err, storage.ErrAccessDenied) {
			t.Errorf("%s gave %v, want that access is denied", url, err)
		}
	}
}
