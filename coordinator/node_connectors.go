package coordinator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// checkNodes refuses a job unless every registered node could host the job and run the job's connectors.
func (m *Machine) checkNodes(s *holdfastv1.JobSpec) *holdfastv1.Error {
	if e := m.checkBackend(s); e != nil {
		return e
	}
	if !m.Has(feature.ConnectorTraits) {
		return nil
	}
	for _, o := range s.Operators {
		if e := m.checkConnector(o); e != nil {
			return e
		}
	}
	return nil
}

// checkConnector refuses an operator whose connector is missing on a node. Only connectors that run on the nodes have traits.
func (m *Machine) checkConnector(o *holdfastv1.Operator) *holdfastv1.Error {
	var kind, name string
	var lacking []string
	switch {
	case o.Source.GetTraits() != nil:
		kind = "source"
		name = o.Source.Connector
		lacking = m.nodesWithout(name, (*internalv1.Node).GetSourceConnectors)
	case o.Sink.GetTraits() != nil:
		kind = "sink"
		name = o.Sink.Connector
		lacking = m.nodesWithout(name, (*internalv1.Node).GetSinkConnectors)
	}
	if len(lacking) == 0 {
		return nil
	}
	return invalid(fmt.Sprintf("operators[%q].%s", o.Uid, kind),
		fmt.Sprintf("%s %q: the connector %s is not on node %s, and every node may have to run it; run a build that has the connector there",
			kind, o.Uid, Quote(name), strings.Join(lacking, ", ")))
}

// nodesWithout returns the names of the nodes whose advertised connectors do not include the named one.
func (m *Machine) nodesWithout(connector string, advertised func(*internalv1.Node) []string) []string {
	var lacking []string
	for _, n := range m.SortedNodes() {
		names := advertised(n)
		if len(names) > 0 && !slices.Contains(names, connector) {
			lacking = append(lacking, n.Name)
		}
	}
	return lacking
}
