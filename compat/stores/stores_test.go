//go:build full

package stores

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

var backends = []string{"memory", "filesystem", "rocksdb"}

// TestStores opens the store of each release. Beside COMMIT.tar.gz are the values that the release itself read from
// it: the lists in the directory COMMIT.
func TestStores(t *testing.T) {
	stores, err := filepath.Glob("*.tar.gz")
	if err != nil || len(stores) == 0 {
		t.Fatalf("no stores (%v)", err)
	}
	for _, store := range stores {
		release := strings.TrimSuffix(store, ".tar.gz")
		t.Run(release, func(t *testing.T) {
			c := open(t, store)
			t.Run("Jobs", func(t *testing.T) { c.jobs(t, release+"/jobs.txt") })
			t.Run("Queries", c.queries)
			// The running jobs mostly wait for their input, so the other parts run meanwhile, whatever -parallel says.
			var parts sync.WaitGroup
			begin := func(name string, part func(*testing.T)) { parts.Go(func() { t.Run(name, part) }) }
			for _, backend := range backends {
				begin("Running "+backend, func(t *testing.T) { c.running(t, release, backend) })
				begin("Restored "+backend, func(t *testing.T) { c.restored(t, release, backend) })
			}
			begin("Output", func(t *testing.T) { c.output(t, release+"/output.txt") })
			begin("States", func(t *testing.T) { c.states(t, release+"/states.txt") })
			parts.Wait()
			// The cluster of the backup has the same output to publish, so it starts only when Kafka is gone again.
			t.Run("Backup", func(t *testing.T) { c.backup(t, release+"/backup.txt") })
			t.Run("JSON", func(t *testing.T) {
				c.versions(t)
				c.json(t, nil, "cluster", "verify")
				check.Keeps(t, release+"/json.txt", slices.Sorted(maps.Keys(c.fields)))
			})
		})
	}
}

// same compares lines with those that the release had. With -update they are written, once.
func same(t *testing.T, list string, today []string) {
	t.Helper()
	released := check.List(t, list)
	if released == nil {
		check.Write(t, list, today)
		return
	}
	for i := range max(len(released), len(today)) {
		var was, is string
		if i < len(released) {
			was = released[i]
		}
		if i < len(today) {
			is = today[i]
		}
		if was != is {
			t.Errorf("%s:%d: the release has\n\t%s\nand this build\n\t%s", list, i+1, was, is)
			return
		}
	}
}

// one is the last file or directory of a pattern.
func one(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(pattern)
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s (%v)", pattern, err)
	}
	return found[len(found)-1]
}

type contexts struct {
	Contexts []struct {
		Name          string `json:"name"`
		Current       bool   `json:"current"`
		Address       string `json:"address"`
		CA            string `json:"tls_ca"`
		Cert          string `json:"tls_cert"`
		Key           string `json:"tls_key"`
		TLSServerName string `json:"tls_server_name"`
	} `json:"contexts"`
}

// TestContexts reads the clusters that a person named with the command line of a release.
func TestContexts(t *testing.T) {
	files, err := filepath.Glob("*/contexts.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no contexts (%v)", err)
	}
	for _, file := range files {
		t.Run(filepath.Dir(file), func(t *testing.T) {
			home := t.TempDir()
			check.Write(t, home+"/holdfast/contexts.yaml", check.List(t, file))
			env := append(os.Environ(), "XDG_CONFIG_HOME="+home, "HOLDFAST_CONTEXT=")
			out := check.Run(t, env, check.Program(t, "holdfast"), "context", "list", "-o", "json")
			same(t, strings.TrimSuffix(file, ".yaml")+".txt", []string{known[contexts](t, out)})
		})
	}
}

// versions looks for the highest cluster version of this build in the table of formats in ../README.md.
func (c *cluster) versions(t *testing.T) {
	t.Helper()
	var status struct {
		Members []struct {
			Highest int `json:"max_cluster_version"`
		}
	}
	c.json(t, &status, "cluster", "status")
	for _, member := range status.Members {
		if row := fmt.Sprintf("| cluster version %d | ", member.Highest); !strings.Contains(formats(t), row) {
			t.Errorf("compat/README.md does not say since which commit there is cluster version %d", member.Highest)
		}
	}
}
