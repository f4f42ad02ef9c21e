package kafka

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// `owned` lists the librdkafka consumer properties that the source sets itself, with the value of each property and the reason for
// that value. A program may set these properties, but only to the same values.
var owned = map[string]struct{ value, why string }{
	"enable.auto.commit":            {"false", "positions belong to checkpoints"},
	"auto.commit.enable":            {"false", "positions belong to checkpoints"},
	"enable.auto.offset.store":      {"false", "positions belong to checkpoints"},
	"enable.partition.eof":          {"true", "the source needs it to detect the end of a partition whose last offsets have no records"},
	"group.instance.id":             {"", "the job assigns partitions itself, and never joins the group"},
	"group.protocol":                {"", "the job assigns partitions itself, and never joins the group"},
	"group.remote.assignor":         {"", "the job assigns partitions itself, and never joins the group"},
	"partition.assignment.strategy": {"", "the job assigns partitions itself, and never joins the group"},
	"allow.auto.create.topics":      {"false", "a source never creates topics"},
}

// checkProperties rejects properties that would not have their documented effect.
func (s *Source) checkProperties() error {
	for _, name := range slices.Sorted(maps.Keys(s.properties)) {
		v := s.properties[name]
		o, isOwned := owned[name]
		switch {
		case isOwned && v != o.value && o.value != "":
			return fmt.Errorf("%w: %s must be %s, because %s; leave it out", source.ErrPermanent, name, o.value, o.why)
		case isOwned && o.value == "":
			return fmt.Errorf("%w: %s has no effect, because %s; leave it out", source.ErrPermanent, name, o.why)
		case strings.HasPrefix(name, "go."):
			return fmt.Errorf("%w: %s is a property of the Go binding, which this source sets itself; leave it out", source.ErrPermanent, name)
		case name == commitProperty && v != "true" && v != "false":
			return fmt.Errorf("%w: %s is %q, but must be true or false", source.ErrPermanent, name, v)
		}
	}
	return nil
}
