package coordinator

import (
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MayFailOver reports whether work may leave a silent node before the session timeout. On the only node of a cluster, it could only restart
// where it was.
func (view *View) MayFailOver() bool {
	return len(view.nodes) > 1
}

// MovesSafely reports whether a job loses neither state nor records if one of its streams ends. `resumes` says whether the stream's client
// would resume its attempt on another node.
func MovesSafely(j jobState, resumes bool) bool {
	return CheckpointsEnabled(j) || resumes && !OnHost(j) && !HasRegions(j)
}

// HasRegions reports whether subtasks of a job exchange records.
func HasRegions(j jobState) bool {
	return slices.ContainsFunc(j.Vertices, func(v vertexState) bool { return v.Region != 0 })
}

// SpecOfSink returns the specification with which a sink is published.
func SpecOfSink(j jobState, s sinkState) *holdfastv1.SinkSpec { return sinkSpec(j, s) }
