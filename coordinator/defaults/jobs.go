package defaults

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// This file is about the edition of a job as a whole, JobSpec.defaults (rules D7 to D9).

// CheckJob returns an error if a job names an edition that jobs do not have.
func CheckJob(edition string) error {
	if edition != "" && edition != Release030 && edition != Release040 {
		return fmt.Errorf("pipeline.defaults must be %s or %s, got %.40q", Release030, Release040, edition)
	}
	return nil
}

// JobOfClient returns the edition of a new job from a client such as "holdfast-python 0.3.0".
func JobOfClient(client string) string {
	name, version, _ := strings.Cut(client, " ")
	if !slices.Contains(ownClients, name) {
		return Release040
	}
	return cmp.Or(jobOfRelease(version), Release040)
}

// JobOfSnapshot returns the edition of the job that took a snapshot, or "" if the snapshot does not show it.
func JobOfSnapshot(m *holdfastv1.CheckpointMetadata) string {
	return cmp.Or(m.GetDefaults(), jobOfRelease(m.GetHoldfastVersion()))
}

// jobOfRelease returns 0.3.0 for a release before 0.4.0, and otherwise "".
func jobOfRelease(version string) string {
	if release, ok := numbers(version); ok && slices.Compare(release, []int{0, 4, 0}) < 0 {
		return Release030
	}
	return ""
}

// JobOfCluster returns the edition of the jobs that were stored at a cluster version, or "" if the version does not show it. The
// replicated machine uses the result, so it never changes.
func JobOfCluster(version uint32) string {
	if feature.NamedDefaults.EnabledAt(version) {
		return ""
	}
	return Release030
}

// Differ reports whether two jobs both name an edition, and not the same.
func Differ(a, b *holdfastv1.JobSpec) bool {
	return a.Defaults != "" && b.Defaults != "" && a.Defaults != b.Defaults
}

// SinkOfJob returns a sink with the defaults that depend on the edition of its job. It returns k itself if there are none. The
// replicated machine uses the result.
func SinkOfJob(k *holdfastv1.SinkSpec, edition string) *holdfastv1.SinkSpec {
	const key = "sink.partition.values"
	if edition != Release030 || k.GetConnector() != "filesystem" || k.Properties["partition-by"] == "" || k.Properties[key] != "" {
		return k
	}
	k = proto.CloneOf(k)
	k.Properties[key] = "written"
	return k
}
