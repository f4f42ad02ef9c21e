package connector

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

// The function is tested by itself: nothing connects to these addresses.
func TestCheckAddress_RefusesLinkLocal(t *testing.T) {
	for address, allowed := range map[string]bool{
		"10.0.0.1:5432": true, "127.0.0.1:5432": true, "[::1]:5432": true,
		"169.254.1.1:80": false, "[::ffff:169.254.1.1]:80": false, "[fe80::1%eth0]:80": false, "[fd00:ec2::254]:80": false,
	} {
		if err := checkAddress(address); (err == nil) != allowed {
			t.Errorf("%s: got %v, want allowed: %v", address, err, allowed)
		}
	}
}

func TestHTTPClient_StaysOnItsServer(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") }))
	defer other.Close()
	first := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusFound))
	defer first.Close()
	if _, err := new(Env).HTTPClient().Get(first.URL); !strings.Contains(fmt.Sprint(err), "not followed") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestParseRoots_KeepsJobsFromTheNodesFiles(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink(dir, dir+"/link"))
	for own, allowed := range map[string]bool{
		dir + "/database": true, dir + "/data/.holdfast/node": true, "s3://lake/checkpoints": true, "": true,
		dir: false, dir + "/data": false, dir + "/data/node": false, "file://" + dir + "/link/data/checkpoints": false, "s3a://lake": false,
	} {
		if _, err := ParseRoots([]string{"file://" + dir + "/data", "s3://lake/tables"}, []string{own}); (err == nil) != allowed {
			t.Errorf("%s: got %v, want allowed: %v", own, err, allowed)
		}
	}
}

func TestOpenDirectory_StaysBelowItsRoot(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, errors.Join(os.Mkdir(dir+"/data", 0o700), os.WriteFile(dir+"/secret", nil, 0o600), os.Symlink("../secret", dir+"/data/link")))
	storages, err := schemes.New(schemes.Config{})
	require.NoError(t, err)
	env := &Env{Storages: storages}
	env.Roots, err = ParseRoots([]string{"file://" + dir + "/data"}, nil)
	require.NoError(t, err)
	for _, path := range []string{"", "/database", "/data/..", "/data/.holdfast/node"} {
		if _, err := env.OpenDirectory("file://" + dir + path); err == nil {
			t.Errorf("%s was opened", dir+path)
		}
	}
	store, err := env.OpenDirectory("file://" + dir + "/data")
	require.NoError(t, err)
	defer store.Close()
	if _, err := store.Stat(t.Context(), "link"); err == nil {
		t.Error("a link led out of the root")
	}
}
