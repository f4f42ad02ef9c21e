package daemon

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/csv"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	"github.com/holdfast-io/holdfast/internal/rows/parquet"
	"github.com/holdfast-io/holdfast/internal/rows/registry"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
	"github.com/holdfast-io/holdfast/internal/settings"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

func TestConnectors_PageIsTheTable(t *testing.T) {
	const page = "../../docs/reference/connector-properties.md"
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	want := "# Properties of connectors and formats\n\n`make docs` writes this page from the code. [Kafka](kafka.md#properties) has its own list.\n" +
		"These are the defaults of a new job. A source or sink keeps [the defaults of the release](../upgrades.md#defaults) that its property `defaults` names.\n" +
		sections("source", table.Sources) + sections("sink", table.Sinks) + "\n## Every exactly-once sink\n\n" + settings.Table(&connector.PolicySettings{}) +
		"\n## Formats\n" + formatSections()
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

func formatSections() (text string) {
	for _, section := range []struct {
		title    string
		settings any
	}{
		{"All formats but `text`", rows.Settings{}}, {"Files but `text`", rows.FileSettings{}},
		{"Sources of text files", textfile.ReadSettings{}}, {"Sinks of text files", textfile.WriteSettings{}},
		{"CSV and JSON sources", textfile.DateSettings{}},
		{"CSV sources and sinks", csv.Format{}}, {"CSV sources", csv.ReadSettings{}}, {"CSV sinks", csv.WriteSettings{}},
		{"Parquet sources", parquet.ReadSettings{}}, {"Parquet sinks", parquet.WriteSettings{}}, {"Kafka sources and sinks", messageformat.Settings{}},
		{"Kafka sources", messageformat.Source{}}, {"Kafka sinks", messageformat.Sink{}}, {"Reaching a registry", registry.Settings{}},
	} {
		text += "\n### " + section.title + "\n\n"
		for line := range strings.Lines(settings.Table(section.settings)) {
			if !strings.HasPrefix(line, "| `") || !strings.Contains(text, line) { // embedded settings are listed once
				text += line
			}
		}
	}
	return text
}

// A job that was submitted before cluster version 11 must behave like one that is submitted now.
func TestConnectors_OldNamesImplyTheSameTraits(t *testing.T) {
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	for _, properties := range []map[string]string{
		nil,
		{"key": "id", "partition-by": "country", "event-time": "at"},
		{"partition-by": "hour(at)", "source.monitor-interval": "3 s"},
	} {
		for _, name := range []string{"filesystem", "kafka", "postgres", "program"} {
			sink := &holdfastv1.SinkSpec{Connector: name, Properties: properties}
			written, err := table.SinkTraits(sink)
			require.NoError(t, err)
			if !proto.Equal(written, traits.OfSink(sink)) {
				t.Errorf("the sink %v has the traits %v, but its name implies %v", sink, written, traits.OfSink(sink))
			}
		}
		for _, name := range []string{"filesystem", "kafka"} {
			source := &holdfastv1.SourceSpec{Connector: name, Properties: properties}
			written := table.SourceTraits(connector.Spec{Connector: source.Connector, Properties: properties})
			if !proto.Equal(written, traits.OfSource(source)) {
				t.Errorf("the source %v has the traits %v, but its name implies %v", source, written, traits.OfSource(source))
			}
		}
	}
}

func TestConnectors_TraitsOfClientsAreReplaced(t *testing.T) {
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	published := &holdfastv1.SinkSpec{Connector: "postgres", DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE}
	published.Traits = &holdfastv1.SinkTraits{InProgram: true}
	ownSink := &holdfastv1.SinkSpec{Connector: "own", Traits: &holdfastv1.SinkTraits{Gathered: true}}
	ownSource := &holdfastv1.SourceSpec{Connector: "own", Traits: &holdfastv1.SourceTraits{Lists: true}}
	for _, o := range []*holdfastv1.Operator{{Sink: published}, {Sink: ownSink}, {Source: ownSource}, nil} {
		require.NoError(t, table.WriteTraits(o))
	}
	if !published.Traits.Gathered || published.Traits.InProgram {
		t.Errorf("the PostgreSQL sink has the traits %v, want those of its connector", published.Traits)
	}
	if ownSink.Traits != nil || ownSource.Traits != nil {
		t.Errorf("the program's own sink and source have the traits %v and %v, want none", ownSink.Traits, ownSource.Traits)
	}
}

func TestConnectors_NameIsTaken(t *testing.T) {
	_, err := newConnectors(nil, nil, connector.Entry{Name: "postgres"})
	if err == nil {
		t.Error("a second connector with the name postgres was accepted")
	}
}
