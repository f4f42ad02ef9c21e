package coordinator

import (
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Cluster versions 12 to 14 wrote editions into stored jobs, and version 15 replaces them by properties. Logs of those versions must
// still give the same states. internal/migration/DESIGN.md has the rules.

// migrateJobs replaces the specifications of all jobs and sinks by their migrated forms. Each means the same as before, so nothing
// restarts.
func (m *Machine) migrateJobs() {
	for _, j := range m.jobs {
		for _, s := range j.Sinks {
			s.Spec, s.Redirected = migration.Sink(s.Spec, j.Spec.Defaults), migration.Sink(s.Redirected, j.Spec.Defaults)
		}
		j.Spec = migration.Job(j.Spec)
		m.touch(j)
	}
}

// MigratedProperties returns the properties that an operator of the named active job has without its program knowing them.
func (view *View) MigratedProperties(jobName, operatorUID string) map[string]string {
	for _, o := range view.byName[jobName].GetSpec().GetOperators() {
		if o.Uid == operatorUID { // below cluster version 15, the stored operator is not migrated yet
			return migration.Written(migration.Job(&holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{o}}).Operators[0])
		}
	}
	return nil
}

// editionAt returns the edition of the sources and sinks that name none, at a cluster version. Only nodes of 0.3.0 stop at version 11,
// so a job in such a cluster has run with their defaults, whoever stored the job.
func editionAt(version uint32) string {
	if feature.ConnectorTraits.EnabledAt(version) {
		return migration.Release030
	}
	return migration.Release020
}

// jobEditionAt returns the edition of the jobs that were stored at a cluster version, or "" if the version does not show it.
func jobEditionAt(version uint32) string {
	if feature.NamedDefaults.EnabledAt(version) {
		return ""
	}
	return migration.Release030
}

// keepDefaults writes into every stored job the edition that applied at the former cluster version.
func (m *Machine) keepDefaults(formerVersion uint32) {
	for _, j := range m.jobs {
		m.writeDefaults(j, editionAt(formerVersion))
	}
}

// settleDefaults writes an edition into a job whose submission has left its editions open. The edition may be empty.
func (m *Machine) settleDefaults(index uint64, j jobState, edition string) {
	if !m.Has(feature.NamedDefaults) || m.Has(feature.MigratedJobs) || edition == "" || !migration.LacksEdition(j.Spec) {
		return
	}
	for _, s := range j.Sinks {
		if k := sinkSpec(j, s); edition != migration.Release030 && migration.InSink(k, edition) != k {
			s.Token = index // the publisher opens its target again
		}
	}
	m.writeDefaults(j, edition)
}

// keepJobEditions writes into every stored job the edition that the former cluster version implies, if any.
func (m *Machine) keepJobEditions(formerVersion uint32) {
	for _, j := range m.jobs {
		m.writeJobEdition(j, jobEditionAt(formerVersion))
	}
}

// settleJobEdition gives an edition to a job that names none. The edition may be empty.
func (m *Machine) settleJobEdition(index uint64, j jobState, edition string) {
	if m.Has(feature.MigratedJobs) || !m.writeJobEdition(j, edition) {
		return
	}
	for _, s := range j.Sinks {
		if k := sinkSpec(j, s); migration.SinkOfJob(k, edition) != k {
			s.Token = index // the publisher opens its target again
		}
	}
}

// writeJobEdition names an edition in a job that names none, and reports whether it did.
func (m *Machine) writeJobEdition(j jobState, edition string) bool {
	if !m.Has(feature.ProgramDefaults) || edition == "" || j.Spec.Defaults != "" {
		return false
	}
	j.Spec = proto.CloneOf(j.Spec) // readers of the view may still hold it
	j.Spec.Defaults = edition
	m.touch(j)
	return true
}

// writeDefaults replaces the specifications of a job and of its sinks, because readers of the view may still hold them.
func (m *Machine) writeDefaults(j jobState, edition string) {
	j.Spec = migration.InJob(j.Spec, edition)
	for _, s := range j.Sinks {
		s.Spec, s.Redirected = migration.InSink(s.Spec, edition), migration.InSink(s.Redirected, edition)
	}
	m.touch(j)
}

// runningSink returns the specification of a sink with the defaults that depend on the age of its job.
func runningSink(j jobState, s sinkState) *holdfastv1.SinkSpec {
	k := migration.SinkOfJob(sinkSpec(j, s), j.Spec.Defaults)
	if properties := migration.RunningSink(j.Spec, k.GetConnector(), k.GetProperties()); len(properties) > len(k.GetProperties()) {
		k = proto.CloneOf(k)
		k.Properties = properties
	}
	return k
}
