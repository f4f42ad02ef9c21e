package output

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
)

// tryTimeout bounds how long a submission waits for brokers. The output of a job that starts without their answer waits for them.
const tryTimeout = 3 * time.Second

// weaker is the advice for a sink that is exactly-once by default, but that the nodes cannot write.
const weaker = "The nodes write this sink, because it is exactly-once by default. To accept repeated records after a failure instead, give the sink " +
	"the guarantee at-least-once, or set HOLDFAST_PIPELINE_EXACTLY_ONCE=false"

// defaultSinks returns the Kafka sinks of a specification that a submission lists as exactly-once by default.
func defaultSinks(spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest) []*holdfastv1.Operator {
	return slices.DeleteFunc(slices.Clone(spec.GetOperators()), func(o *holdfastv1.Operator) bool {
		return !slices.Contains(r.DefaultSinks, o.Uid) || !connector.Published(o.Sink) || coordinator.Gathered(o.Sink)
	})
}

func refuseSink(uid string, problem any) *holdfastv1.Error {
	return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, fmt.Sprintf("sink %q: %s. %s", uid, problem, weaker),
		"field", "operators.sink.properties")
}

// AdaptSinks removes the properties that only a program's producer has from the sinks that are exactly-once by default. It returns an error
// if the nodes could not use the others.
func AdaptSinks(spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, clusterVersion uint32) *holdfastv1.Error {
	for _, o := range defaultSinks(spec, r) {
		o.Sink.Properties = kafka.FromProgram(o.Sink.Properties)
		if _, err := CheckSink(o.Sink); err != nil {
			return refuseSink(o.Uid, err)
		}
	}
	for _, o := range spec.GetOperators() {
		if kafka.Borrows(o.Sink.GetProperties()) && !feature.MigratedJobs.EnabledAt(clusterVersion) {
			return refuseSink(o.Uid, "its login can reach the nodes only when every node runs this release; finish the upgrade")
		}
	}
	return nil
}

// TrySinks returns an error if brokers refuse a sink that is exactly-once by default. `id` is an unused transactional id.
func TrySinks(ctx context.Context, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, id string, env *connector.Env) *holdfastv1.Error {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	for _, o := range defaultSinks(spec, r) {
		var lent map[string][]byte
		for _, l := range r.Logins {
			if kafka.LoginKey(spec.Name, l.Properties) == kafka.LoginKey(spec.Name, o.Sink.Properties) {
				lent = l.Secrets
			}
		}
		if err := kafka.Try(ctx, connector.ForSink(o.Sink), id, lent, env); err != nil {
			return refuseSink(o.Uid, err)
		}
	}
	return nil
}

// KeepLogins keeps the logins that the program of a job has lent.
func KeepLogins(job string, logins []*holdfastv1.Login, env *connector.Env) {
	for _, l := range logins {
		env.KeepLogin(kafka.LoginKey(job, l.GetProperties()), l.GetSecrets())
	}
}
