package migration

import (
	"maps"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

const (
	partitionValues = "sink.partition.values"
	partitioner     = "partitioner"
	textAsBytes     = "text-as-bytes"
)

// former is a default of release 0.2.0 that release 0.3.0 changed. An empty format stands for all formats.
type former struct{ connector, format, key, value string }

var formerOfSources = []former{
	{"filesystem", "", "source.partition-columns", "false"},
	{"filesystem", "", "source.settle-time", "0 s"},
	{"filesystem", "", "source.underscore-partitions", "false"},
	{"filesystem", "csv", "csv.decimal-separator-scope", "file"},
	{"filesystem", "csv", "csv.disable-quote-character", "false"},
	{"filesystem", "csv", "csv.empty-rows", "skip"},
	{"filesystem", "csv", "csv.rows-above-header", "skip"},
	{"filesystem", "csv", "csv.trim-spaces", "true"},
	{"filesystem", "parquet", "parquet.durations", "number"},
}

var formerOfSinks = []former{
	{"filesystem", "", "bytes-as-text", "base64"},
	{"filesystem", "", "sink.partition.empty-text", "empty"},
	{"kafka", "", "bytes-as-text", "base64"},
	{"postgres", "", "bytes-as-text", "base64"},
	{"postgres", "", "interval-numbers", "seconds"},
	{"postgres", "", "parse-json-text", "never"},
}

// SourceProperties returns the properties of a source with its edition replaced by the properties that the edition stands for. An
// unknown edition stays, so that the connector refuses it. The given map is not changed.
func SourceProperties(connector string, properties map[string]string) map[string]string {
	return expand(formerOfSources, connector, properties)
}

// SinkProperties is like [SourceProperties] for a sink.
func SinkProperties(connector string, properties map[string]string) map[string]string {
	return expand(formerOfSinks, connector, properties)
}

func expand(formers []former, connector string, properties map[string]string) map[string]string {
	out := map[string]string{}
	edition, format := properties[Property], properties["format"]
	if edition == Release020 && (connector != "kafka" || format != "") { // without a format, every property goes to Kafka's client
		for _, f := range formers {
			if f.connector == connector && (f.format == "" || f.format == format) {
				out[f.key] = f.value
			}
		}
	}
	maps.Copy(out, properties)
	if edition == Release020 || edition == Release030 {
		delete(out, Property)
	}
	return out
}

// RunningSink returns the properties with which a sink of a stored job runs. A version that release 0.6.0 or an earlier one has stored
// keeps reading text for a column of bytes as base64. The job may be nil, and the given map is not changed.
func RunningSink(job *holdfastv1.JobSpec, connector string, properties map[string]string) map[string]string {
	hasColumns := connector == "postgres" || properties["format"] != "" && properties["format"] != "text"
	if job.GetDefaults()+job.GetMigratedFrom() == "" || !hasColumns {
		return properties
	}
	out := map[string]string{textAsBytes: "base64"}
	maps.Copy(out, properties)
	return out
}

// isFormer reports whether a property is one of those that replace an edition.
func isFormer(key string) bool {
	has := func(f former) bool { return f.key == key }
	return key == partitionValues || slices.ContainsFunc(formerOfSources, has) || slices.ContainsFunc(formerOfSinks, has)
}

// Partitioner returns the partitioner that a sink names or that its age implies, or "" if today's default applies. A Kafka sink that
// its program writes names none only if the first release stored it, whose clients had librdkafka's default.
func Partitioner(k *holdfastv1.SinkSpec) string {
	byProgram := traits.WritesTopics(traits.OfSink(k)) && k.DeliveryGuarantee != holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
	if named := k.GetProperties()[partitioner]; named != "" || !byProgram {
		return named
	}
	return "consistent_random"
}

// propertiesOf returns the properties of an operator's source or sink. The operator may be nil.
func propertiesOf(o *holdfastv1.Operator) map[string]string {
	if o.GetSource() != nil {
		return o.Source.Properties
	}
	return o.GetSink().GetProperties()
}
