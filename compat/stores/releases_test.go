//go:build full

package stores

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var commit = flag.String("write-store", "", "the commit of the release in HOLDFAST_TEST_RELEASE, which is to write the stores that it lacks")

// storesIn returns the stores in a folder. With -write-store it first lets that release write its own, but never replaces one.
func storesIn(t *testing.T, folder string, write func(t *testing.T, store string)) []string {
	t.Helper()
	store := filepath.Join(folder, *commit+".tar.xz")
	if _, err := os.Stat(store); *commit != "" && err != nil {
		t.Run(*commit+" writes", func(t *testing.T) { write(t, store) })
	}
	return storesLike(t, folder+"/*.tar.xz")
}

func storesLike(t *testing.T, pattern string) []string {
	t.Helper()
	stores, err := filepath.Glob(pattern)
	if err != nil || len(stores) == 0 {
		t.Fatalf("no stores (%v)", err)
	}
	return stores
}

// releaseOf returns the commit in the name of a store.
func releaseOf(store string) string {
	release, _, _ := strings.Cut(filepath.Base(store), ".")
	return release
}

// releasedCheckout returns the built checkout of the last release.
func releasedCheckout(t *testing.T) string {
	t.Helper()
	checkout := os.Getenv("HOLDFAST_TEST_RELEASE")
	if _, err := os.Stat(checkout + "/bin/holdfastd"); err != nil || !filepath.IsAbs(checkout) {
		t.Fatalf("HOLDFAST_TEST_RELEASE must be the absolute path of a built release, got %q; `make build-last-release` builds one below build/", checkout)
	}
	return checkout
}
