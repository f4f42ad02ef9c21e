package version

import (
	"fmt"
	"slices"
)

// oldestClient is the oldest release whose clients the nodes serve.
const oldestClient = "0.6.0"

// ownClients are the clients whose versions are releases of Holdfast.
var ownClients = []string{"holdfast-go", "holdfast-java", "holdfast-python", "holdfast-typescript"}

// CheckClient returns an error for one of Holdfast's own clients that is too old. Such a client expects the defaults and the time rules
// of its release. Other clients have version numbers of their own, and pass.
func CheckClient(name, version string) error {
	if slices.Contains(ownClients, name) && Before(version, oldestClient) {
		return fmt.Errorf("the client %s %.40s is too old for these nodes; build the program with a client of release %s or later "+
			"(docs/reference/upgrades.md)", name, version, oldestClient)
	}
	return nil
}
