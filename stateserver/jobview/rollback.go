package jobview

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Version is the program of one generation of a job.
type Version struct {
	Generation uint32
	Spec       *holdfastv1.JobSpec
}

// RollbackTarget returns the version that a rollback to the given generation would start, or nil if there is none. The generation 0
// stands for the newest other version that has worked.
func RollbackTarget(now *holdfastv1.JobDescription, to uint32, describe func(jobID string) (*holdfastv1.JobDescription, error)) (*Version, error) {
	current, release := LastGeneration(now), ""
	for _, g := range slices.Backward(now.GetGenerations()) {
		switch {
		case g.GetJobId() == current:
			release = g.GetRelease()
			continue
		case to != 0 && g.GetNumber() != to, to == 0 && !hasWorked(g):
			continue
		}
		was, err := describe(g.GetJobId())
		if err != nil {
			return nil, err
		}
		if to != 0 || g.GetRelease() != release || !proto.Equal(withoutTraits(was.GetSpec()), withoutTraits(now.GetSpec())) {
			return &Version{g.GetNumber(), was.GetSpec()}, nil
		}
	}
	return nil, nil
}

// withoutTraits returns a copy of a specification without the traits and editions, in which generations differ after a cluster upgrade.
func withoutTraits(spec *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	spec = proto.CloneOf(spec)
	traits.Drop(spec)
	migration.Drop(spec)
	return spec
}

// CheckDroppedStates returns an error if the version needs states that the current version has dropped, and that would start empty.
func (v *Version) CheckDroppedStates(now *holdfastv1.JobDescription) error {
	gone := givenUp(v.Spec, now.GetSpec())
	if len(gone) == 0 || RollbackUndoes(now) {
		return nil
	}
	return fmt.Errorf("generation %d would start without the state %s, which the current version has dropped; "+
		"--from-take-over continues with the state that the current version started from", v.Generation, strings.Join(gone, ", "))
}

// LastGeneration returns the id of the newest generation that ran the job, or "" during a take-over.
func LastGeneration(job *holdfastv1.JobDescription) string {
	for _, g := range slices.Backward(job.GetGenerations()) {
		switch g.GetStatus() {
		case holdfastv1.GenerationStatus_GENERATION_STATUS_ON_TRIAL, holdfastv1.GenerationStatus_GENERATION_STATUS_CURRENT:
			return g.GetJobId()
		}
	}
	return ""
}

// RollbackUndoes reports whether a rollback would drop the output of the current version, and return to the state that it took over.
func RollbackUndoes(now *holdfastv1.JobDescription) bool {
	return slices.ContainsFunc(Blockages(now), func(b Blockage) bool { return b.RollbackHelps })
}

// hasWorked reports whether a generation ran the job until the user or a new version replaced that generation.
func hasWorked(g *holdfastv1.Generation) bool {
	reason := g.GetReason().GetReason()
	return g.GetStatus() == holdfastv1.GenerationStatus_GENERATION_STATUS_REPLACED &&
		(reason == holdfastv1.ErrorReason_ERROR_REASON_UNSPECIFIED || reason == holdfastv1.ErrorReason_ERROR_REASON_SUPERSEDED)
}

// givenUp lists the states that the earlier specification declares and the current one does not.
func givenUp(was, now *holdfastv1.JobSpec) (gone []string) {
	there := map[string]bool{}
	for _, s := range stateNames(now) {
		there[s] = true
	}
	for _, s := range stateNames(was) {
		if !there[s] {
			gone = append(gone, s)
		}
	}
	return gone
}

// stateNames lists the states of a specification in the form that --allow-drop takes.
func stateNames(spec *holdfastv1.JobSpec) (names []string) {
	for _, o := range spec.GetOperators() {
		for _, s := range o.GetStates() {
			names = append(names, o.GetUid()+"/"+s.GetName())
		}
		for _, s := range o.GetOperatorStates() {
			names = append(names, o.GetUid()+"/"+s.GetName())
		}
	}
	return names
}
