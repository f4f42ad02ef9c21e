package connector

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// TestSecrets_GivesOutWhatIsMeantForIt and nothing else of the node.
func TestSecrets_GivesOutWhatIsMeantForIt(t *testing.T) {
	outside := t.TempDir()
	dir := filepath.Join(outside, "secrets")
	for name, content := range map[string]string{"outside": "o", "secrets/user": "alice\n", "secrets/sub/pass": "p\r\n", "secrets/large": strings.Repeat("x", maxSecretBytes+1)} {
		path := filepath.Join(outside, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}
	require.NoError(t, os.Symlink("../outside", filepath.Join(dir, "link")))
	t.Setenv("HOLDFAST_SECRET_PASSWORD", "hunter2")
	t.Setenv("OTHER", "mine")
	r := Secrets{Directory: dir}
	for value, want := range map[string]string{
		"plain": "plain", "$" + "{other:x}": "$" + "{other:x}",
		"${env:HOLDFAST_SECRET_PASSWORD}":                                "hunter2",
		"user=${file:user} pass=${file:sub/pass}":                        "user=alice pass=p",
		"${file:" + dir + "/user}":                                       "alice",
		"${env:HOLDFAST_SECRET_PASSWORD}${env:HOLDFAST_SECRET_PASSWORD}": "hunter2hunter2",
	} {
		got, err := r.Resolve(map[string]string{"p": value})
		if err != nil || got["p"] != want {
			t.Errorf("%s: %q, %v; want %q", value, got["p"], err, want)
		}
	}
	for value, want := range map[string]string{
		"${env:OTHER}":                    "may not be used",
		"${env:HOLDFAST_SECRET_ABSENT}":   "HOLDFAST_SECRET_ABSENT is not set",
		"${file:../outside}":              "sink.secrets.directory",
		"${file:link}":                    "sink.secrets.directory",
		"${file:" + outside + "/outside}": "sink.secrets.directory",
		"${file:absent}":                  "no such file",
		"${file:large}":                   "more than 65536 bytes",
		"${file:sub}":                     "sink.secrets.directory",
	} {
		_, err := r.Resolve(map[string]string{"a": "${env:HOLDFAST_SECRET_PASSWORD}", "p": value})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "property p") {
			t.Errorf("%s: %v, want %q", value, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("a secret is in %v", err)
		}
	}
	if _, err := (Secrets{}).Resolve(map[string]string{"p": "${file:user}"}); err == nil || !strings.Contains(err.Error(), "sink.secrets.directory is not set") {
		t.Errorf("without a directory: %v", err)
	}
}
