package coordinator

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file writes the editions of defaults into stored jobs. defaults/DESIGN.md has the rules D1 to D9.

// keepDefaults writes into every stored job the edition that applied at the former cluster version (rule D4).
func (m *Machine) keepDefaults(formerVersion uint32) {
	for _, j := range m.jobs {
		m.writeDefaults(j, defaults.OfCluster(formerVersion))
	}
}

// settleDefaults writes an edition into a job whose submission has left its editions open (rule D3). The edition may be empty.
func (m *Machine) settleDefaults(index uint64, j jobState, edition string) {
	if !m.Has(feature.NamedDefaults) || edition == "" || !defaults.Open(j.Spec) {
		return
	}
	for _, s := range j.Sinks {
		if k := sinkSpec(j, s); edition != defaults.Unnamed && defaults.InSink(k, edition) != k {
			s.Token = index // the publisher opens its target again
		}
	}
	m.writeDefaults(j, edition)
}

// keepJobEditions writes into every stored job the edition that the former cluster version implies, if any (rule D8).
func (m *Machine) keepJobEditions(formerVersion uint32) {
	for _, j := range m.jobs {
		m.writeJobEdition(j, defaults.JobOfCluster(formerVersion))
	}
}

// settleJobEdition gives an edition to a job that names none (rule D8). The edition may be empty.
func (m *Machine) settleJobEdition(index uint64, j jobState, edition string) {
	if !m.writeJobEdition(j, edition) {
		return
	}
	for _, s := range j.Sinks {
		if k := sinkSpec(j, s); defaults.SinkOfJob(k, edition) != k {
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

// jobEdition returns the edition that a job names or that the cluster version implies, or "".
func (view *View) jobEdition(j jobState) string {
	return cmp.Or(j.Spec.Defaults, defaults.JobOfCluster(view.ClusterVersion()))
}

// writeDefaults replaces the specifications of a job and of its sinks, because readers of the view may still hold them.
func (m *Machine) writeDefaults(j jobState, edition string) {
	j.Spec = defaults.InJob(j.Spec, edition)
	for _, s := range j.Sinks {
		s.Spec, s.Redirected = defaults.InSink(s.Spec, edition), defaults.InSink(s.Redirected, edition)
	}
	m.touch(j)
}

// impliedDefaults returns the edition that the cluster version implies, or "" if jobs name their editions (rule D4).
func (view *View) impliedDefaults() string {
	if view.Has(feature.NamedDefaults) {
		return ""
	}
	return defaults.OfCluster(view.ClusterVersion())
}

// DefaultsOf returns the edition of a source in the active job of a name. It returns "" if that edition is still open.
func (view *View) DefaultsOf(jobName, operatorUID string) string {
	for _, o := range view.byName[jobName].GetSpec().GetOperators() {
		if o.Uid == operatorUID && defaults.Of(o) != "" {
			return defaults.Of(o)
		}
	}
	return view.impliedDefaults()
}

// withImpliedDefaults returns the specification with which a node publishes a sink.
func (view *View) withImpliedDefaults(j jobState, k *holdfastv1.SinkSpec) *holdfastv1.SinkSpec {
	k = defaults.SinkOfJob(k, view.jobEdition(j))
	if implied := view.impliedDefaults(); implied == defaults.Release020 {
		return defaults.InSink(k, implied)
	}
	return k
}
