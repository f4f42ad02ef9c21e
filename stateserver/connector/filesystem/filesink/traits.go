package filesink

import (
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Traits implements [connector.Sink].
func (Sink) Traits(spec connector.Spec) *holdfastv1.SinkTraits {
	byTime := strings.Contains(spec.Properties["partition-by"], "(") // as in hour(at)
	return &holdfastv1.SinkTraits{Gathered: true, Rolls: true, CompletesPartitions: byTime, TargetNoun: "Directory"}
}
