package link

import (
	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
)

// MaxSpecBytes returns the size up to which a job's specification fits into the command that submits it, and into its description.
func MaxSpecBytes(s *holdfastv1.JobSpec, version uint32) int {
	if coordinator.MayBeLarge(s, version) {
		return MaxMessageBytes / 2
	}
	return raftstore.MaxPayload - CommandOverheadBytes
}
