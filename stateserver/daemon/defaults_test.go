package daemon

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// variant is a source or sink with one of its formats, and all settings that it then has.
type variant struct {
	side              defaults.Side
	connector, format string
	settings          []any
}

func variants(t *testing.T) (all []variant) {
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	add := func(side defaults.Side, name string, own []any) {
		switch name {
		case "filesystem":
			for _, format := range settings.Describe(fileformat.Choice{})[0].Choices {
				source, sink := fileformat.Settings(format)
				all = append(all, variant{side, name, format, slices.Concat(own, map[defaults.Side][]any{defaults.Source: source, defaults.Sink: sink}[side])})
			}
		case "kafka":
			format := map[defaults.Side]any{defaults.Source: messageformat.Source{}, defaults.Sink: messageformat.Sink{}}[side]
			all = append(all, variant{side, name, "registry", slices.Concat(own, []any{format, registry.Settings{}})})
		default:
			all = append(all, variant{side, name, "", own})
		}
	}
	for name, k := range table.Sources {
		add(defaults.Source, name, k.Settings())
	}
	for name, k := range table.Sinks {
		add(defaults.Sink, name, append(k.Settings(), connector.PolicySettings{}))
	}
	return all
}

// Rule D1 of coordinator/defaults. No flag rewrites the files in testdata, because their lines never change.
func TestDefaults_OfEveryEditionStay(t *testing.T) {
	for _, edition := range defaults.Editions() {
		today := map[string]bool{}
		for _, u := range variants(t) {
			former, err := defaults.Expand(u.side, u.connector, map[string]string{defaults.Property: edition, "format": u.format})
			require.NoError(t, err)
			delete(former, "format")
			if u.side == defaults.Source && u.connector == "kafka" && len(former) > 0 {
				t.Errorf("the edition %s sets %v for Kafka's source, which has no edition", edition, former)
			}
			for _, k := range settings.Describe(u.settings...) {
				value, differs := former[k.Name]
				if !differs {
					value = k.Default
				}
				delete(former, k.Name)
				today[strings.TrimSpace(fmt.Sprintf("%s %s %s = %s", u.side, u.connector, k.Name, value))] = true
			}
			if len(former) > 0 {
				t.Errorf("the edition %s sets %v, which the %s %s with the format %q would refuse", edition, former, u.side, u.connector, u.format)
			}
		}
		file := "testdata/defaults-" + edition + ".txt"
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			line = strings.TrimSpace(line)
			if !today[line] {
				t.Errorf("jobs with the defaults of %s no longer get %q; keep it for them, as coordinator/defaults/DESIGN.md describes", edition, line)
			}
			delete(today, line)
		}
		if len(today) > 0 {
			t.Errorf("%s lacks the lines below. Add a line only if jobs of %s behave as before with it; otherwise see coordinator/defaults/DESIGN.md\n%s",
				file, edition, strings.Join(slices.Sorted(maps.Keys(today)), "\n"))
		}
	}
}
