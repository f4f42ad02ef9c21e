// Package defaults decides which defaults a job, its sources and its sinks get. An edition is the set of all defaults of one release,
// and has that release's number as its name. Each source and sink names its edition in the property [Property]. DESIGN.md has the
// rules.
package defaults

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Property is the property in which a source or sink names its edition.
const Property = "defaults"

// The editions. The replicated machine writes these names, so they never change.
const (
	Release020 = "0.2.0"
	Release030 = traits.Edition030
	// Release040 is only an edition of jobs. Its sources and sinks have the defaults of 0.3.0.
	Release040 = "0.4.0"
)

// Unnamed is the edition that applies if nothing says which edition a source or sink has. It never changes.
const Unnamed = Release030

// Side tells sources from sinks.
type Side string

// The sides.
const (
	Source Side = "source"
	Sink   Side = "sink"
)

// former is a default that the next edition has changed. An empty format stands for all formats.
type former struct {
	side              Side
	connector, format string
	key, value        string
}

type edition struct {
	name string
	// differs lists the defaults in which this edition differs from the next one.
	differs []former
}

// editions lists the editions, oldest first. The newest edition is what the settings of connectors and formats declare.
var editions = []edition{
	{Release020, []former{
		{Source, "filesystem", "", "source.partition-columns", "false"},
		{Source, "filesystem", "", "source.settle-time", "0 s"},
		{Source, "filesystem", "", "source.underscore-partitions", "false"},
		{Source, "filesystem", "csv", "csv.decimal-separator-scope", "file"},
		{Source, "filesystem", "csv", "csv.disable-quote-character", "false"},
		{Source, "filesystem", "csv", "csv.empty-rows", "skip"},
		{Source, "filesystem", "csv", "csv.rows-above-header", "skip"},
		{Source, "filesystem", "csv", "csv.trim-spaces", "true"},
		{Source, "filesystem", "parquet", "parquet.durations", "number"},
		{Sink, "filesystem", "", "bytes-as-text", "base64"},
		{Sink, "filesystem", "", "sink.partition.empty-text", "empty"},
		{Sink, "kafka", "", "bytes-as-text", "base64"},
		{Sink, "postgres", "", "bytes-as-text", "base64"},
		{Sink, "postgres", "", "interval-numbers", "seconds"},
		{Sink, "postgres", "", "parse-json-text", "never"},
	}},
	{Release030, nil},
}

// Editions returns the names of the editions, oldest first.
func Editions() (names []string) {
	for _, e := range editions {
		names = append(names, e.name)
	}
	return names
}

// Expand returns the properties that a connector gets: the given ones without [Property], and each default in which their edition
// differs from the newest edition. It fails if the edition is unknown. The given map is not changed.
func Expand(side Side, connector string, properties map[string]string) (map[string]string, error) {
	name, named := properties[Property]
	if !named {
		name = Unnamed
	}
	if err := checkName(name); err != nil {
		return nil, err
	}
	out := map[string]string{}
	format := properties["format"]
	if connector != "kafka" || format != "" { // without a format, every property goes to Kafka's client
		for _, e := range slices.Backward(editions[slices.Index(Editions(), name):]) {
			for _, f := range e.differs {
				if f.side == side && f.connector == connector && (f.format == "" || f.format == format) {
					out[f.key] = f.value
				}
			}
		}
	}
	maps.Copy(out, properties)
	delete(out, Property)
	return out, nil
}

// Check returns an error if the properties name an edition that is unknown, or that not all nodes of the cluster would understand.
func Check(properties map[string]string, clusterVersion uint32) error {
	name, named := properties[Property]
	switch {
	case !named:
		return nil
	case !feature.NamedDefaults.EnabledAt(clusterVersion):
		return fmt.Errorf("the property %s needs cluster version %d, but the cluster is at version %d until all of its nodes are upgraded",
			Property, feature.NamedDefaults, clusterVersion)
	}
	return checkName(name)
}

func checkName(name string) error {
	if !slices.Contains(Editions(), name) {
		return fmt.Errorf("property %s: must be one of %s, got %.40q", Property, strings.Join(Editions(), ", "), name)
	}
	return nil
}
