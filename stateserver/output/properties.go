package output

import (
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
)

// CheckProperties returns an error if a sink has properties that would prevent any host from publishing. If a property has no
// effect, CheckProperties removes that property from the specification and names it in the warnings.
func CheckProperties(spec *holdfastv1.JobSpec) (warnings []string, e *holdfastv1.Error) {
	var wrong []string
	for _, o := range spec.GetOperators() {
		if !connector.Published(o.GetSink()) {
			continue
		}
		without, err := CheckSink(o.Sink)
		if err != nil {
			wrong = append(wrong, fmt.Sprintf("sink %q: %s", o.Uid, err))
		}
		if len(without) > 0 {
			warnings = append(warnings, fmt.Sprintf("sink %q: %s: no effect, because exactly-once output is sent one checkpoint at a time, "+
				"and retried until it is published",
				o.Uid, strings.Join(without, ", ")))
		}
	}
	if len(wrong) > 0 {
		return nil, coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, strings.Join(wrong, "; "), "field", "operators.sink.properties")
	}
	return warnings, nil
}

// CheckSink is like [CheckProperties] for a single EXACTLY_ONCE sink.
func CheckSink(k *holdfastv1.SinkSpec) (without []string, err error) {
	if !coordinator.Gathered(k) {
		own := connector.WithoutPolicy(k.Properties)
		if own["format"] != "" {
			delete(own, migration.Property)
		}
		without, err = kafka.CheckProperties(own)
	}
	problems := append([]error{err}, connector.CheckVariables(k.Properties)...)
	if len(without) > 0 {
		k.Properties = maps.Clone(k.Properties)
		for _, name := range without {
			delete(k.Properties, name)
		}
	}
	return without, joined(problems)
}

// joined combines errors into one error with a single-line message.
func joined(all []error) error {
	var texts []string
	for _, err := range all {
		if err != nil {
			texts = append(texts, err.Error())
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}
