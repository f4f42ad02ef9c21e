package daemon

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/kafkaconf"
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
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
)

const propertiesPage = "../../docs/reference/connector-properties.md"

func TestConnectors_PageIsTheTable(t *testing.T) {
	table, err := newConnectors(nil, nil)
	require.NoError(t, err)
	want := "# Properties of connectors and formats\n\n`make docs` writes this page from the code.\n" +
		sections("source", table.Sources) + sections("sink", table.Sinks) + kafkaSection() +
		"\n## Every exactly-once sink\n\n" + settings.Table(&connector.PolicySettings{}) +
		"\n## Formats\n" + formatSections()
	if *update {
		require.NoError(t, os.WriteFile(propertiesPage, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(propertiesPage); string(got) != want {
		t.Errorf("%s does not match the connectors' settings (%v); run `make docs`", propertiesPage, err)
	}
}

// declaredProperty matches the tag of a property's field, and the constant of a property that has no field.
var declaredProperty = regexp.MustCompile("(?:`key:|[a-z]Property += )\"([^\"]+)\"")

// The page is generated from lists of settings, so this test looks in the code for properties that those lists lack.
func TestConnectors_PageHasEveryProperty(t *testing.T) {
	page, err := os.ReadFile(propertiesPage)
	require.NoError(t, err)
	for _, dir := range []string{"../connector", "../../internal/rows", "../../clients/go/kafka"} {
		found := 0
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			code, err := os.ReadFile(path)
			for _, m := range declaredProperty.FindAllStringSubmatch(string(code), -1) {
				found++
				if !strings.Contains(string(page), "`"+m[1]+"`") {
					t.Errorf("%s declares the property %s, which %s lacks", path, m[1], propertiesPage)
				}
			}
			return err
		})
		require.NoError(t, err)
		if found == 0 {
			t.Errorf("%s declares no properties; has its code moved?", dir)
		}
	}
}

// kafkaSection lists Kafka's properties by the clients that take them.
func kafkaSection() string {
	sources, sinks, published := kafkaconf.ConsumerProperties(), kafkaconf.ProducerProperties(), kafka.SinkProperties()
	inPrograms := intersection(sources, sinks)
	everywhere := intersection(inPrograms, published)
	row := func(of string, names, listed []string) string {
		names = slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return slices.Contains(listed, name) })
		return fmt.Sprintf("| %s | `%s` |\n", of, strings.Join(names, "`, `"))
	}
	return "\n## Kafka\n\nThese properties work as in Kafka and librdkafka, with [some differences](kafka.md#properties).\n" +
		"Nodes read no files such as `ssl.ca.location`, unless [a program lends them](kafka.md#logins-that-a-program-lends). Use `ssl.ca.pem` and the like.\n\n| of | properties |\n| --- | --- |\n" +
		row("all sources and sinks", everywhere, nil) + row("all but exactly-once sinks", inPrograms, everywhere) +
		row("sources", sources, inPrograms) + row("sources in SQL", kafka.SourceProperties(), nil) +
		row("exactly-once sinks", published, everywhere) + row("other sinks", sinks, inPrograms)
}

func intersection(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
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
