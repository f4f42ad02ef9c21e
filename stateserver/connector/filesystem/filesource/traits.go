package filesource

import (
	"github.com/holdfast-io/holdfast/internal/flinkunits"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Traits implements [connector.Source].
func (Connector) Traits(spec connector.Spec) *holdfastv1.SourceTraits {
	watch := spec.Properties["source.monitor-interval"]
	interval, _ := flinkunits.ParseDuration(watch) // Check refuses an invalid interval
	return &holdfastv1.SourceTraits{
		Bounded:           watch == "",
		Untimed:           spec.Properties["event-time"] == "",
		Lists:             true,
		ListingIntervalMs: uint64(interval.Milliseconds()),
		CountsBytes:       true,
	}
}
