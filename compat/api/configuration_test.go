//go:build full

package api

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// setting is a line of the list: a key as it may be written, and the key and value that it means.
type setting struct{ written, value, key, means string }

// TestConfiguration sets every key, by each of its names and to each of its words, in a file and in the environment.
// `holdfast config show` says what a node or a program takes from that.
func TestConfiguration(t *testing.T) {
	for _, settings := range configurations(t) {
		file := filepath.Join(t.TempDir(), "holdfast.yaml")
		var text strings.Builder
		environment := []string{"HOME=" + t.TempDir()}
		for _, s := range settings {
			text.WriteString(s.written + ": " + s.value + "\n")
			variable := "HOLDFAST_" + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(s.written))
			environment = append(environment, variable+"="+s.value)
		}
		if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		means(t, "file", settings, check.Run(t, environment[:1], check.Program(t, "holdfast"), "config", "show", "--config", file, "-o", "json"))
		means(t, "environment", settings, check.Run(t, environment, check.Program(t, "holdfast"), "config", "show", "-o", "json"))
	}
}

// configurations are the blocks of the list, by key.
func configurations(t *testing.T) []map[string]setting {
	t.Helper()
	all := []map[string]setting{{}}
	for _, line := range check.List(t, "configuration.txt") {
		if line == "" {
			all = append(all, map[string]setting{})
			continue
		}
		written, meant, other := strings.Cut(line, " -> ")
		if !other {
			meant = written
		}
		var s setting
		s.written, s.value, _ = strings.Cut(written, " = ")
		s.key, s.means, _ = strings.Cut(meant, " = ")
		all[len(all)-1][s.key] = s
	}
	return all
}

// means compares what `config show` tells with the settings that a source had.
func means(t *testing.T, source string, settings map[string]setting, shown string) {
	t.Helper()
	var out struct {
		Settings []struct{ Key, Value, Source string }
	}
	if err := json.Unmarshal([]byte(shown), &out); err != nil {
		t.Fatal(err)
	}
	missing := maps.Clone(settings)
	for _, have := range out.Settings {
		want, set := settings[have.Key]
		if !set {
			continue
		}
		delete(missing, have.Key)
		if have.Value != want.means || !strings.HasPrefix(have.Source, source) {
			t.Errorf("%s = %s in the %s: %s is %q from %q, want %q", want.written, want.value, source, have.Key, have.Value, have.Source, want.means)
		}
	}
	for key, s := range missing {
		t.Errorf("%s = %s in the %s: there is no key %s", s.written, s.value, source, key)
	}
}
