package admin

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// withTraits returns a copy of a submitted specification with the traits that this node's connectors report. withTraits discards
// any traits that the client sent.
func (s *Services) withTraits(submitted *holdfastv1.JobSpec) (*holdfastv1.JobSpec, *holdfastv1.Error) {
	spec := proto.CloneOf(submitted)
	for _, o := range spec.GetOperators() {
		if err := s.cfg.Connectors.WriteTraits(o); err != nil {
			return nil, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, err.Error(), "field", fieldOfConnector(o))
		}
	}
	return spec, nil
}

func fieldOfConnector(o *holdfastv1.Operator) string {
	if o.Sink != nil {
		return fmt.Sprintf("operators[%q].sink", o.Uid)
	}
	return fmt.Sprintf("operators[%q].source", o.Uid)
}

// renewTraits recomputes the traits of a sink that comes from a redirection or a snapshot. A redirection may have made the traits
// outdated, and anybody may have written a snapshot. A sink without traits is left unchanged.
func (s *Services) renewTraits(k *holdfastv1.SinkSpec) *holdfastv1.Error {
	if k.GetTraits() == nil {
		return nil
	}
	renewed, err := s.cfg.Connectors.SinkTraits(k)
	if err != nil {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, err.Error(), "field", "connector")
	}
	k.Traits = renewed
	return nil
}
