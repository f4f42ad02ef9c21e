package postgres

import (
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Traits implements [connector.Sink].
func (Sink) Traits(spec connector.Spec) *holdfastv1.SinkTraits {
	return &holdfastv1.SinkTraits{Gathered: true, MarkerProperty: "url", Upserts: spec.Properties[connector.KeyProperty] != "", TargetNoun: "Table"}
}
