package program

import (
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Traits implements [connector.Sink].
func (*Sink) Traits(connector.Spec) *holdfastv1.SinkTraits {
	return &holdfastv1.SinkTraits{Gathered: true, InProgram: true, TargetNoun: "Function"}
}
