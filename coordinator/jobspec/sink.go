package jobspec

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/jobname"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

var topicRE = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)

// MaxTopics is the maximum number of topics in a sink.
const MaxTopics = 256

// normalizeSink validates a sink, which must be the end of its chain.
func normalizeSink(o *holdfastv1.Operator, field string, seen map[string]*holdfastv1.Operator) *holdfastv1.Error {
	for _, in := range o.Inputs {
		if seen[in.OperatorUid].GetSink() != nil {
			return invalid(field+".inputs", fmt.Sprintf("operator %q reads from the sink %q, but a sink has no output", o.Uid, in.OperatorUid))
		}
	}
	k := o.Sink
	switch {
	case k == nil:
		return nil
	case o.Source != nil:
		return invalid(field+".sink", fmt.Sprintf("operator %q is a source and a sink; make two operators", o.Uid))
	case !jobname.Valid(k.Connector):
		return invalid(field+".sink", fmt.Sprintf("sink %q: the connector %s must have %s", o.Uid, coordinator.Quote(k.Connector), jobname.Rule))
	case len(k.Topics) > MaxTopics:
		return invalid(field+".sink", fmt.Sprintf("sink %q has %d topics, at most %d are allowed", o.Uid, len(k.Topics), MaxTopics))
	}
	setDefault(&k.DeliveryGuarantee, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE)
	switch k.DeliveryGuarantee {
	case holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_AT_LEAST_ONCE:
		return nil
	case holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE:
		return checkPublished(o, field+".sink")
	}
	return invalid(field+".sink", fmt.Sprintf("sink %q: unknown delivery guarantee %d; known are NONE, AT_LEAST_ONCE and EXACTLY_ONCE", o.Uid, k.DeliveryGuarantee))
}

// Limits on the producer properties that a host receives.
const (
	maxProperties    = 64
	maxPropertyBytes = 16 << 10
)

// CheckPublished returns an error if the hosts could not publish to a redirected sink with the given specification.
func CheckPublished(k *holdfastv1.SinkSpec) *holdfastv1.Error {
	return checkPublished(&holdfastv1.Operator{Sink: k}, "topics")
}

// checkPublished validates a sink whose output the hosts publish. The node that receives the submission separately checks that the
// node's producer understands the sink's properties.
func checkPublished(o *holdfastv1.Operator, field string) *holdfastv1.Error {
	k, bytes := o.Sink, 0
	for name, value := range k.Properties {
		bytes += len(name) + len(value)
	}
	switch {
	case len(k.Properties) > maxProperties || bytes > maxPropertyBytes:
		return invalid(field, fmt.Sprintf("sink %q has %d properties of %d bytes, at most %d of %d bytes are allowed", o.Uid, len(k.Properties), bytes, maxProperties, maxPropertyBytes))
	case coordinator.Gathered(k) && (len(k.Topics) == 0 || len(k.Topics) > 1 && k.SqlGate == nil || k.Topics[0] == "" || k.Managed):
		return invalid(field, fmt.Sprintf("sink %q must name exactly one table or directory, which cannot be managed", o.Uid))
	case coordinator.Gathered(k):
	case traits.OfSink(k) == nil:
		return invalid(field, fmt.Sprintf("sink %q has the guarantee EXACTLY_ONCE, which the nodes offer only for their own connectors, not for %s; use AT_LEAST_ONCE or NONE", o.Uid, coordinator.Quote(k.Connector)))
	case len(k.Topics) == 0:
		return invalid(field, fmt.Sprintf("sink %q has the guarantee EXACTLY_ONCE and no topic; it needs at least one, where it records what is published", o.Uid))
	case slices.ContainsFunc(k.Topics, func(t string) bool { return !topicRE.MatchString(t) }):
		return invalid(field, fmt.Sprintf("sink %q has the guarantee EXACTLY_ONCE and an invalid topic name; a Kafka topic has 1 to 249 of the characters A-Z a-z 0-9 . _ -", o.Uid))
	}
	return nil
}

// needsMode refuses an EXACTLY_ONCE sink in a job with at-least-once checkpoints, because the two settings contradict each other.
func needsMode(s *holdfastv1.JobSpec) *holdfastv1.Error {
	if s.Checkpoint.Mode != holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE {
		return nil
	}
	for _, o := range s.Operators {
		if o.Sink.GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE {
			return invalid(fmt.Sprintf("operators[%q].sink", o.Uid),
				fmt.Sprintf("sink %q has the guarantee EXACTLY_ONCE, but the checkpoints of the job have the mode AT_LEAST_ONCE; use the mode EXACTLY_ONCE (execution.checkpointing.mode), or the guarantee AT_LEAST_ONCE", o.Uid))
		}
	}
	return nil
}
