package contexts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/localcluster"
	"github.com/holdfast-io/holdfast/internal/require"
)

// The file is what clients in other languages read: its text is compared whole.
func TestLocal_FileIsTheInterface(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	t.Setenv("HOME", dir)
	path, err := localcluster.Path()
	require.NoError(t, err)
	if l, err := LoadLocal(); l != nil || err != nil {
		t.Fatalf("without a file: %v, %v", l, err)
	}
	for _, c := range []struct {
		local Local
		want  string
	}{
		{Local{Dir: "/c", Addresses: []string{"127.0.0.1:1", "127.0.0.1:2"}}, `{"version":1,"dir":"/c","addresses":["127.0.0.1:1","127.0.0.1:2"]}`},
		{
			Local{Dir: "/c", Addresses: []string{"127.0.0.1:1"}, TLS: &LocalTLS{CA: "/ca.crt", Cert: "/client.crt", Key: "/client.key"}},
			`{"version":1,"dir":"/c","addresses":["127.0.0.1:1"],"tls_ca":"/ca.crt","tls_cert":"/client.crt","tls_key":"/client.key","tls_server_name":""}`,
		},
	} {
		require.NoError(t, c.local.Save())
		raw, err := os.ReadFile(path)
		if err != nil || strings.TrimSpace(string(raw)) != c.want {
			t.Errorf("got  %s, %v\nwant %s", raw, err, c.want)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("mode %v, %v", info, err)
		}
		l, err := LoadLocal()
		if err != nil || l.Dir != "/c" || l.Context().TLSKey != c.local.Context().TLSKey {
			t.Errorf("%+v, %v", l, err)
		}
	}
	require.NoError(t, RemoveLocal())
	if err := RemoveLocal(); err != nil {
		t.Errorf("the second time: %v", err)
	}
}

func TestLoadLocal_NeverLeadsToAnotherMachine(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", dir)
	t.Setenv("HOME", dir)
	path, err := localcluster.Path()
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	for text, want := range map[string]string{
		`{"version":1,"dir":"/c","addresses":["127.0.0.1:1","192.0.2.1:7070"]}`: "192.0.2.1:7070 is not a loopback address",
		`{"version":1,"dir":"/c","addresses":["example.com:7070"]}`:             "not a loopback address",
		`{"version":2,"dir":"/c","addresses":["127.0.0.1:1"]}`:                  "version 2",
		`{"version":1,"dir":"c","addresses":["127.0.0.1:1"]}`:                   "absolute directory",
		`{"version":1,"dir":"/c"}`:                                              "addresses",
		`{`:                                                                     "is not valid",
	} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		if l, err := LoadLocal(); l != nil || exit.CodeOf(err) != exit.Usage || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v, %v", text, l, err)
		}
	}
}

func TestDataDir_OfThePerson(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", "/d")
	if dir, err := DataDir(); err != nil || dir != "/d/holdfast" {
		t.Errorf("%s, %v", dir, err)
	}
	t.Setenv("XDG_DATA_HOME", "relative is ignored, as the specification says")
	t.Setenv("HOME", "/h")
	if dir, err := DataDir(); err != nil || !strings.HasPrefix(dir, "/h/") {
		t.Errorf("%s, %v", dir, err)
	}
}
