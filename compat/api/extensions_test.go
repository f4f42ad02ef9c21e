package api

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// extensionPackages are the import paths that ../README.md promises to the authors of connectors.
var extensionPackages = []string{
	"stateserver/connector", "stateserver/daemon", "stateserver/publish", "stateserver/publish/publishtest", "stateserver/storage", "stateserver/storage/schemes",
}

// TestExtensions compares the API of the packages that connectors import. Of the daemon, they need only its main function.
func TestExtensions(t *testing.T) {
	keepsPromise(t, "extensions.txt", slices.DeleteFunc(exportedBy(t, extensionPackages...), func(line string) bool {
		return strings.HasPrefix(line, "stateserver/daemon: ") && !strings.Contains(line, ": func Main")
	}))
}

func TestExtensions_ExamplesImportWhatIsPromised(t *testing.T) {
	const connectors = modulePath + "/integration/e2e/connectors/"
	imports := check.Run(t, os.Environ(), "go", "list", "-f", `{{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`,
		connectors+"ledger", connectors+"holdfastd-ledger")
	// Other lists cover the first two. The others are conveniences, which another module has to do without.
	allowed := append([]string{"clients/go/source", "proto/holdfast/v1", "internal/require", "internal/settings"}, extensionPackages...)
	for path := range strings.FieldsSeq(imports) {
		name, ours := strings.CutPrefix(path, modulePath+"/")
		if ours && !strings.HasPrefix(path, connectors) && !slices.Contains(allowed, name) {
			t.Errorf("an example of an extension imports %s, which is not promised; add it to extensionPackages and to compat/README.md", name)
		}
	}
}
