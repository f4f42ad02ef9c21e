//go:build full

package cookbook

import (
	"path/filepath"
	"sync"
	"testing"
)

// An unchanged program keeps writing the same output, also as a new job (docs/guides/upgrades.md).
func TestLastRelease_ItsRecipesWriteTheSame(t *testing.T) {
	t.Parallel()
	root := builtDir(t, "HOLDFAST_TEST_RELEASE", "bin/holdfast", "make build-last-release")
	released, this := build{root, filepath.Join(root, "bin")}, thisBuild(t)
	compare := func(t *testing.T, dir, language string) {
		var was, is string
		var running sync.WaitGroup
		running.Go(func() { t.Run("released", func(t *testing.T) { was = released.run(t, dir, language) }) })
		running.Go(func() { t.Run("this", func(t *testing.T) { is = this.run(t, dir, language) }) })
		running.Wait()
		switch want := read(t, dir, "expected.txt"); {
		case t.Failed():
		case !sameLines(is, was):
			t.Errorf("this build wrote\n%s\nbut the release wrote, in any order:\n%s", is, was)
		case !sameLines(was, want):
			t.Errorf("both builds wrote\n%s\nwant, in any order:\n%s", was, want)
		}
	}
	eachRecipe(t, filepath.Join(root, "examples"), compare)
	eachRecipe(t, "testdata", compare)
}
