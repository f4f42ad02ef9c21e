package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/messageformat"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/output"
)

// registryTimeout bounds how long a submission waits for registries.
const registryTimeout = 3 * time.Second

// pinSchemas writes schema ids into the specifications of the Kafka sinks whose rows the nodes encode. A process of the running
// release gets the ids that the job already has, so the process joins the job even if the registry has newer schemas by now.
func (j *jobService) pinSchemas(ctx context.Context, spec *holdfastv1.JobSpec, release string) error {
	unpinned := slices.DeleteFunc(slices.Clone(spec.Operators), func(o *holdfastv1.Operator) bool {
		p := o.Sink.GetProperties()
		return !connector.Published(o.Sink) || p["registry.url"] == "" || p[messageformat.IDsProperty] != ""
	})
	if len(unpinned) == 0 {
		return nil
	}
	last, err := j.ofLeader(ctx, spec.Name)
	if err != nil && status.Code(err) != codes.NotFound {
		return err
	}
	running := last != nil && !coordinator.Ended(last.GetSummary().GetStatus()) && last.GetSummary().GetRelease() == release
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	for _, o := range unpinned {
		old := output.SinksIn(last.GetSpec().GetOperators())(o.Uid)
		ids := old.GetProperties()[messageformat.IDsProperty]
		if !running || !slices.Equal(old.GetTopics(), o.Sink.Topics) || !maps.Equal(formatOf(old), formatOf(o.Sink)) {
			if ids, err = j.newestSchemas(ctx, o.Sink); err != nil {
				return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC,
					fmt.Sprintf("sink %q: %s", o.Uid, err), "field", "operators.sink.properties"))
			}
		}
		if ids != "" {
			o.Sink.Properties = maps.Clone(o.Sink.Properties)
			o.Sink.Properties[messageformat.IDsProperty] = ids
		}
	}
	return nil
}

// formatOf returns the properties of a sink's format, without the pinned ids.
func formatOf(k *holdfastv1.SinkSpec) map[string]string {
	format, _ := messageformat.Split(k.GetProperties())
	delete(format, messageformat.IDsProperty)
	return format
}

// newestSchemas returns the ids of the newest registered schemas for a sink. If the registry is unreachable, it returns "" and the
// job is still accepted (rule K9). Publishers then query the registry themselves.
func (j *jobService) newestSchemas(ctx context.Context, k *holdfastv1.SinkSpec) (ids string, err error) {
	format, err := messageformat.ForSink(formatOf(k), k.Topics)
	if err != nil {
		return "", err
	}
	switch schemas, err := format.Fetch(ctx, j.s.cfg.Connectors.Env.Registry()); {
	case err == nil:
		return schemas.IDs(), nil
	case errors.As(err, new(*rows.Mismatch)):
		return "", err
	}
	return "", nil
}
