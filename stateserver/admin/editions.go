package admin

import (
	"cmp"
	"context"
	"fmt"

	"google.golang.org/grpc/metadata"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/defaults"
	"github.com/holdfast-io/holdfast/coordinator/feature"
	"github.com/holdfast-io/holdfast/internal/version"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file writes the editions of defaults into submissions. coordinator/defaults/DESIGN.md has the rules.

// checkEditions refuses a submission that names an edition which the cluster does not have.
func checkEditions(spec *holdfastv1.JobSpec, clusterVersion uint32) *holdfastv1.Error {
	if err := defaults.CheckJob(spec.Defaults); err != nil {
		return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, err.Error(), "field", "defaults")
	}
	for _, o := range spec.Operators {
		if defaults.Of(o) == "" {
			continue
		}
		if err := cmp.Or(defaults.Check(o.Source.GetProperties(), clusterVersion), defaults.Check(o.Sink.GetProperties(), clusterVersion)); err != nil {
			return coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC, fmt.Sprintf("operator %q: %s", o.Uid, err), "field", fieldOfConnector(o))
		}
	}
	return nil
}

// writeEditions names an edition in each source and sink of a submission (rule D2). `before` lists the operators whose state the
// job continues. If there are none, and the client has not named its release, the editions stay open.
func writeEditions(ctx context.Context, spec *holdfastv1.JobSpec, before []*holdfastv1.Operator, clusterVersion uint32) {
	if !feature.NamedDefaults.EnabledAt(clusterVersion) {
		return
	}
	defaults.Inherit(spec, before)
	for _, client := range metadata.ValueFromIncomingContext(ctx, version.ClientHeader) {
		for _, o := range spec.Operators {
			defaults.Write(o, defaults.OfClient(client))
		}
	}
}

// jobEdition returns the edition of the job of a submission, or "" if that stays open (rule D7). `restored` is the edition of the
// snapshot that the submission names. A version that the job knows already has its edition in spec.
func jobEdition(ctx context.Context, view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, restore *internalv1.Restore, restored string) string {
	var ofClient string
	for _, client := range metadata.ValueFromIncomingContext(ctx, version.ClientHeader) {
		ofClient = defaults.JobOfClient(client)
	}
	continued := restored
	if last := predecessor(view, r, restore); last != nil {
		continued = last.Defaults
	}
	if !r.TakesDefaults { // the client behaves as its own release does, whatever the job names
		return cmp.Or(spec.Defaults, ofClient, continued)
	}
	return cmp.Or(spec.Defaults, continued, ofClient)
}

// continuedOperators returns the operators whose state a submission continues, or nil. `restored` lists the operators of the snapshot
// that the submission names.
func continuedOperators(view *coordinator.View, spec *holdfastv1.JobSpec, r *holdfastv1.SubmitRequest, restore *internalv1.Restore, restored []*holdfastv1.Operator) []*holdfastv1.Operator {
	if last := predecessor(view, r, restore); last != nil {
		return last.Operators
	}
	// A version that the job already knows keeps the state, although the program's environment still asks for a fresh start.
	if id, unknown := view.JobID(spec.Name); unknown == nil {
		if d := view.Describe(id); knownVersion(view, spec, r, d) != nil {
			return d.Spec.Operators
		}
	}
	return restored
}

// writeSnapshotEditions names the snapshot's edition in its operators and sinks, unless they name their own (rule D6).
func writeSnapshotEditions(m *holdfastv1.CheckpointMetadata, clusterVersion uint32) {
	if !feature.NamedDefaults.EnabledAt(clusterVersion) {
		return
	}
	edition := defaults.OfSnapshot(m)
	for _, o := range m.Operators {
		defaults.Write(o.Operator, edition)
	}
	for _, x := range m.Sinks {
		x.Spec = defaults.InSink(x.Spec, edition)
	}
}
