package daemon

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/migration"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// variant is a source or sink with one of its formats, and all settings that it then has.
type variant struct {
	side, connector, format string
	settings                []any
}

func variants(t *testing.T) (all []variant) {
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	add := func(side, name string, own []any) {
		switch name {
		case "filesystem":
			for _, format := range settings.Describe(fileformat.Choice{})[0].Choices {
				source, sink := fileformat.Settings(format)
				all = append(all, variant{side, name, format, slices.Concat(own, map[string][]any{"source": source, "sink": sink}[side])})
			}
		case "kafka":
			format := map[string]any{"source": messageformat.Source{}, "sink": messageformat.Sink{}}[side]
			all = append(all, variant{side, name, "registry", slices.Concat(own, []any{format, registry.Settings{}})})
		default:
			all = append(all, variant{side, name, "", own})
		}
	}
	for name, k := range table.Sources {
		add("source", name, k.Settings())
	}
	for name, k := range table.Sinks {
		add("sink", name, append(k.Settings(), connector.PolicySettings{}))
	}
	return all
}

// A stored job has only the properties that its program sets, so a changed default would change running jobs. No flag rewrites the list.
func TestDefaults_Stay(t *testing.T) {
	const file = "testdata/defaults.txt"
	today := map[string]bool{}
	for _, u := range variants(t) {
		for _, k := range settings.Describe(u.settings...) {
			today[strings.TrimSpace(fmt.Sprintf("%s %s %s = %s", u.side, u.connector, k.Name, k.Default))] = true
		}
	}
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if !today[line] {
			t.Errorf("stored jobs no longer get %q; migrate them, as internal/migration/DESIGN.md describes", line)
		}
		delete(today, line)
	}
	if len(today) > 0 {
		t.Errorf("%s lacks the lines below. Add a line only if stored jobs behave as before with it; otherwise see internal/migration/DESIGN.md\n%s",
			file, strings.Join(slices.Sorted(maps.Keys(today)), "\n"))
	}
}

func TestDefaults_ThatAMigrationWritesStillExist(t *testing.T) {
	for _, u := range variants(t) {
		expand := map[string]func(string, map[string]string) map[string]string{"source": migration.SourceProperties, "sink": migration.SinkProperties}[u.side]
		former := expand(u.connector, map[string]string{migration.Property: migration.Release020, "format": u.format})
		delete(former, "format")
		for _, k := range settings.Describe(u.settings...) {
			delete(former, k.Name)
		}
		if len(former) > 0 {
			t.Errorf("a migrated job has %v, which the %s %s with the format %q would refuse", former, u.side, u.connector, u.format)
		}
	}
}
