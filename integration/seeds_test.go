package integration

import (
	"path"
	"slices"
	"testing"
)

func TestImports_PropertyTestsHaveAFixedSeed(t *testing.T) {
	const fixer = "internal/testseed/rapidseed"
	files := moduleFiles(t)
	fixed := map[string]bool{fixer: true}
	for _, f := range files {
		if slices.Contains(f.imports, modulePath+"/"+fixer) {
			fixed[path.Dir(f.name)] = true
		}
	}
	for _, f := range files {
		if slices.Contains(f.imports, "pgregory.net/rapid") && !fixed[path.Dir(f.name)] {
			t.Errorf("%s uses rapid with a random seed: import %s in its package", f.name, fixer)
		}
	}
}
