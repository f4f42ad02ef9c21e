package coordinator

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// The connectors whose output the nodes publish.
const (
	KafkaConnector      = "kafka"
	PostgresConnector   = "postgres"
	FilesystemConnector = "filesystem"
	ProgramConnector    = "program"
)

// The properties that name the servers of a sink.
const (
	bootstrapServers = "bootstrap.servers"
	databaseURL      = "url"
)

// Gathered reports whether a sink has one id for all of its subtasks (rule K1).
func Gathered(k *holdfastv1.SinkSpec) bool {
	return slices.Contains([]string{PostgresConnector, FilesystemConnector, ProgramConnector}, k.GetConnector())
}

// publishable reports whether all nodes can publish a sink.
func (m *Machine) publishable(k *holdfastv1.SinkSpec) bool {
	return k.GetConnector() == KafkaConnector || Gathered(k) && m.Has(feature.Connectors)
}

// MarkerPlace names the brokers, the database or the directory that keeps a sink's marker.
func MarkerPlace(k *holdfastv1.SinkSpec) string {
	switch k.GetConnector() {
	case PostgresConnector:
		return k.Properties[databaseURL]
	case FilesystemConnector, ProgramConnector:
		return strings.Join(k.Topics, ",")
	}
	return k.GetProperties()[bootstrapServers]
}

// sinkIDOf returns the id of the sink that takes the output of an operator's subtask.
func sinkIDOf(j jobState, o *holdfastv1.Operator, index uint32) string {
	if Gathered(o.Sink) {
		return j.JobId + "/" + o.Uid + "/all"
	}
	return SinkID(j.JobId, o.Uid, index)
}
