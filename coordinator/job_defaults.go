package coordinator

import (
	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file writes the editions of defaults into stored jobs. defaults/DESIGN.md has the rules D1 to D6.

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
func (view *View) withImpliedDefaults(k *holdfastv1.SinkSpec) *holdfastv1.SinkSpec {
	if implied := view.impliedDefaults(); implied == defaults.Release020 {
		return defaults.InSink(k, implied)
	}
	return k
}
