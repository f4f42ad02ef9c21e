package sqljob

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/relational"
)

var settingInCode = regexp.MustCompile(`"(sql\.[a-z][a-z.-]*[a-z]|holdfast\.(?:subscribers|dumps))"`)

// TestReference_HasEverySetting compares the settings that the code of SQL names with those on the generated page.
func TestReference_HasEverySetting(t *testing.T) {
	page, named := config.Reference(), map[string]bool{}
	for _, dir := range []string{"..", "../../internal/sql", "../../internal/engine"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			code, err := os.ReadFile(path)
			for _, m := range settingInCode.FindAllStringSubmatch(string(code), -1) {
				named[m[1]] = true
			}
			return err
		})
		require.NoError(t, err)
	}
	for name := range named {
		if !strings.Contains(page, "\n| `"+name+"` |") {
			t.Errorf("docs/reference/configuration.md lacks %s; add it to config.ScriptKeys, and run `make docs`", name)
		}
	}
	for _, k := range config.ScriptKeys {
		if !named[k.Name] {
			t.Errorf("config.ScriptKeys has %s, which no code reads", k.Name)
		}
	}
}

// TestReference_HasTheDefaults sets each key to its documented default, which must change nothing.
func TestReference_HasTheDefaults(t *testing.T) {
	effect := func(script map[string]string) string {
		s, err := readSettings(script, nil)
		require.NoError(t, err)
		return fmt.Sprint(cmp.Or(s.options.MaxPairs, relational.DefaultMaxPairs), s.independent, s.delegateTimeout, s.recomputing, s.letterPath)
	}
	for _, k := range config.ScriptKeys {
		if got, want := effect(map[string]string{k.Name: k.Default}), effect(nil); got != want {
			t.Errorf("%s = %q gives the settings %s, but the defaults are %s", k.Name, k.Default, got, want)
		}
	}
	for name, value := range defaultSettings {
		if want := fmt.Sprintf("`%s` (%s)", name, value); !strings.Contains(config.Reference(), want) {
			t.Errorf("docs/reference/configuration.md does not name the default %s of SQL jobs", want)
		}
	}
}
