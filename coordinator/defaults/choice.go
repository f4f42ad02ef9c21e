package defaults

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// OfCluster returns the edition of sources and sinks that name none, at a cluster version. Only nodes of 0.3.0 stop at version 11,
// so a job in such a cluster has run with their defaults, whoever stored the job. The replicated machine uses the result, so it
// never changes.
func OfCluster(version uint32) string {
	if feature.ConnectorTraits.EnabledAt(version) {
		return Release030
	}
	return Release020
}

// ownClients are the clients whose versions are releases of Holdfast.
var ownClients = []string{"holdfast-go", "holdfast-java", "holdfast-python", "holdfast-typescript"}

// OfClient returns the edition of a new job from a client such as "holdfast-python 0.2.0".
func OfClient(client string) string {
	name, version, _ := strings.Cut(client, " ")
	if !slices.Contains(ownClients, name) {
		return Unnamed
	}
	return ofRelease(version)
}

// OfSnapshot returns the edition with which the job of a checkpoint or savepoint ran.
func OfSnapshot(m *holdfastv1.CheckpointMetadata) string {
	var operators []*holdfastv1.Operator
	for _, o := range m.GetOperators() {
		operators = append(operators, o.GetOperator())
	}
	switch named := oldest(operators); {
	case named != "":
		return named
	case ofRelease(m.GetHoldfastVersion()) == Release020:
		return Release020
	}
	return Unnamed
}

// ofRelease returns the newest edition that a release had. Releases before the first edition get the first edition.
func ofRelease(version string) string {
	release, ok := numbers(version)
	if !ok {
		return Unnamed
	}
	for _, e := range slices.Backward(editions) {
		if since, _ := numbers(e.name); slices.Compare(since, release) <= 0 {
			return e.name
		}
	}
	return editions[0].name
}

// numbers returns the three numbers of a version such as 0.4.0 or 0.4.0-next.
func numbers(version string) ([]int, bool) {
	n := make([]int, 3)
	_, err := fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2])
	return n, err == nil
}

// oldest returns the oldest edition that the operators name, or "" if they name none.
func oldest(operators []*holdfastv1.Operator) string {
	for _, e := range editions {
		if slices.ContainsFunc(operators, func(o *holdfastv1.Operator) bool { return Of(o) == e.name }) {
			return e.name
		}
	}
	return ""
}

// Inherit names an edition in each source and sink that names none, for a job that continues from the state of the operators
// `before`. An operator keeps the edition that it had, and a new operator gets the oldest edition of the others.
func Inherit(spec *holdfastv1.JobSpec, before []*holdfastv1.Operator) {
	for _, o := range spec.GetOperators() {
		if i := slices.IndexFunc(before, func(x *holdfastv1.Operator) bool { return x.GetUid() == o.Uid }); i >= 0 {
			Write(o, Of(before[i]))
		}
		Write(o, oldest(before))
	}
}
