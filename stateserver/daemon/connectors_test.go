package daemon

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func TestConnectors_PageIsTheTable(t *testing.T) {
	const page = "../../docs/connector-properties.md"
	table := newConnectors(nil, nil)
	want := "# Properties of connectors\n\n`make docs` writes this page from the code. [Formats](formats.md) and [Kafka](kafka.md) list their own properties.\n" +
		sections("source", table.Sources) + sections("sink", table.Sinks) + "\n## Every exactly-once sink\n\n" + settings.Table(&connector.PolicySettings{})
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(page); string(got) != want {
		t.Errorf("%s does not match the connectors' settings (%v); run `make docs`", page, err)
	}
}

func sections[K connector.Kind](noun string, kinds map[string]K) (text string) {
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		if all := kinds[name].Settings(); len(all) > 0 {
			text += fmt.Sprintf("\n## The %s `%s`\n\n%s", noun, name, settings.Table(all...))
		}
	}
	return text
}
