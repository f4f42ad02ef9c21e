package nodes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// SavepointDir returns the URL of the cluster's own savepoint directory, or "" if the path cannot be written as a URL.
func (c *Cluster) SavepointDir() string { return c.ownRoot("savepoints") }

// CheckpointDir is like SavepointDir for checkpoints.
func (c *Cluster) CheckpointDir() string { return c.ownRoot("checkpoints") }

func (c *Cluster) ownRoot(name string) string {
	url := "file://" + filepath.Join(c.dir, name)
	if checkRoot(url) != nil {
		return ""
	}
	return url
}

// defaultsEnv returns the variables by which a local node differs from others, except those that the user has configured.
func (c *Cluster) defaultsEnv() (env []string) {
	const dirKey, linksKey, ownerKey = "execution.checkpointing.dir", "state.hard-links", "access.owner-only"
	given := config.Load(config.Sources{File: os.Getenv(config.FileVariable), Environ: os.Environ()})
	if !c.NoCheckpointDir && !given.IsSet(dirKey) {
		env = append(env, config.Variable(dirKey)+"="+c.CheckpointDir())
	}
	if !given.IsSet(ownerKey) {
		env = append(env, config.Variable(ownerKey)+"=true")
	}
	if c.HardLinks && !given.IsSet(linksKey) {
		env = append(env, config.Variable(linksKey)+"=true")
	}
	return env
}

// checkRoot refuses a URL that is not a valid storage root. It also refuses a URL with a comma, which a node would read as two
// roots.
func checkRoot(url string) error {
	if _, err := storage.ParseLocation(url); err != nil {
		return exit.Errorf(exit.Usage, "%w", err)
	}
	return checkCommas(url)
}

func checkCommas(url string) error {
	if strings.Contains(url, ",") {
		return exit.Errorf(exit.Usage, "the directory %q cannot be an allowed root, because commas separate roots; rename it", storage.WithoutCredentials(url))
	}
	return nil
}

// Allow adds directories under which checkpoints and savepoints may be stored. The change applies to nodes that are started
// afterwards, even by another program. Allow returns the newly added directories.
func (c *Cluster) Allow(urls ...string) (added []string, err error) {
	for _, u := range urls {
		if err := checkRoot(u); err != nil {
			return nil, err
		}
	}
	err = c.locked(func() error {
		for _, u := range urls {
			if !slices.Contains(c.roots, u) && u != c.SavepointDir() && u != c.CheckpointDir() {
				c.roots, added = append(c.roots, u), append(added, u)
			}
		}
		return nil
	})
	return added, err
}

// Disallow removes roots that Allow added. A root that the nodes refuse would otherwise keep the nodes from ever starting again.
func (c *Cluster) Disallow(urls ...string) error {
	return c.locked(func() error {
		c.roots = slices.DeleteFunc(c.roots, func(u string) bool { return slices.Contains(urls, u) })
		return nil
	})
}

// rootArgs returns the flag that lists the allowed roots. It also creates the cluster's own checkpoint and savepoint directories,
// because a root must exist before a node can start.
func (c *Cluster) rootArgs() ([]string, error) {
	roots := slices.Clone(c.roots)
	for _, own := range []string{c.CheckpointDir(), c.SavepointDir()} {
		if own == "" {
			continue
		}
		if err := privateDir(strings.TrimPrefix(own, "file://")); err != nil {
			return nil, err
		}
		roots = append([]string{own}, roots...)
	}
	if len(roots) == 0 {
		return nil, nil
	}
	return []string{"--storage-allowed-roots", strings.Join(roots, ",")}, nil
}

// Replace records the name of the context that was current before this cluster became current. It returns the previously recorded
// name. An empty name clears the record.
func (c *Cluster) Replace(context string) (before string, err error) {
	err = c.locked(func() error {
		before, c.replaced = c.replaced, context
		return nil
	})
	return before, err
}
