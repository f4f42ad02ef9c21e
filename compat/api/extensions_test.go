package api

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// extensionPackages are the import paths that ../README.md promises to the authors of state backends and connectors.
var extensionPackages = []string{
	"keyedstate", "raftstore/keyed", "stateserver/backend", "stateserver/backend/backendtest", "stateserver/connector", "stateserver/daemon",
	"stateserver/publish", "stateserver/publish/publishtest", "stateserver/storage", "stateserver/storage/schemes",
}

// promisedInPart has the promised names of the packages that mostly serve the node itself.
var promisedInPart = map[string][]string{
	"raftstore/keyed":    {"const MaxScanRows "},
	"stateserver/daemon": {"func Main(", "func MainWithConnectors("},
}

// TestExtensions compares the exported API of the packages that extensions import.
func TestExtensions(t *testing.T) {
	check.Keeps(t, "extensions.txt", slices.DeleteFunc(exportedBy(t, extensionPackages...), func(line string) bool {
		pkg, declaration, _ := strings.Cut(line, ": ")
		names, inPart := promisedInPart[pkg]
		return inPart && !slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(declaration, name) })
	}))
}

func TestExtensions_ExamplesImportWhatIsPromised(t *testing.T) {
	const backend, connectors = modulePath + "/stateserver/backend/example/", modulePath + "/integration/e2e/connectors/"
	imports := check.Run(t, os.Environ(), "go", "list", "-f", `{{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`,
		backend+"...", connectors+"ledger", connectors+"holdfastd-ledger")
	// Other lists cover the first two. The others are conveniences, which another module has to do without.
	allowed := append([]string{"clients/go/source", "proto/holdfast/v1", "internal/require", "internal/settings"}, extensionPackages...)
	for path := range strings.FieldsSeq(imports) {
		name, ours := strings.CutPrefix(path, modulePath+"/")
		if ours && !strings.HasPrefix(path, backend) && !strings.HasPrefix(path, connectors) && !slices.Contains(allowed, name) {
			t.Errorf("an example of an extension imports %s, which is not promised; add it to extensionPackages and to compat/README.md", name)
		}
	}
}
