package core

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/contexts"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/internal/config"
)

// DirFlag adds --dir to a command that acts on a local cluster.
func DirFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "dir", "", "`directory` of the local cluster (default: the current one, which holdfast cluster start chose)")
}

// OpenLocal opens the local cluster in dir, or else the current one, and directs later calls to that cluster's nodes.
func (a *App) OpenLocal(dir string) (*nodes.Cluster, error) {
	if dir == "" {
		l, err := contexts.LoadLocal()
		if err != nil {
			return nil, err
		}
		if l == nil {
			return nil, exit.Errorf(exit.Usage, "this machine has no current cluster; give the directory of a local cluster with --dir, or start one with `holdfast cluster start`")
		}
		dir = l.Dir
	}
	c, err := nodes.Open(dir)
	if err != nil {
		return nil, err
	}
	a.about = localOf(c)
	return c, nil
}

func localOf(c *nodes.Cluster) *contexts.Local {
	l := &contexts.Local{Dir: c.Dir(), Addresses: c.Addresses()}
	if tls := c.ClientTLS(); tls.On() {
		l.TLS = &contexts.LocalTLS{CA: tls.Files.CA.Name, Cert: tls.Files.Cert.Name, Key: tls.Files.Key.Name, ServerName: tls.ServerName}
	}
	return l
}

// StartDir returns the directory that `cluster start` uses if --dir is not given. This is the current cluster's directory, or else
// the user's default directory.
func StartDir() (string, error) {
	l, err := contexts.LoadLocal()
	if err == nil && l != nil {
		if _, err := nodes.Open(l.Dir); err == nil {
			return l.Dir, nil
		}
	}
	dir, err := contexts.DataDir()
	if err != nil {
		return "", exit.Errorf(exit.Usage, "--dir is needed: %w", err)
	}
	return filepath.Join(dir, "local"), nil
}

// MakeCurrent makes a local cluster the default for commands and programs. If a context is current, MakeCurrent deselects that
// context, because the user's latest choice wins.
func (a *App) MakeCurrent(c *nodes.Cluster) error {
	if err := localOf(c).Save(); err != nil {
		return err
	}
	f, err := LoadContexts()
	if err != nil || f.Current == "" {
		return err
	}
	replaced := f.Current
	f.Current = ""
	if err := f.Save(); err != nil {
		return err
	}
	if _, err := c.Replace(replaced); err != nil {
		return err
	}
	a.Note("the context %s is no longer the current one; `holdfast context use %s` returns to it, and so does `holdfast cluster stop`", replaced, replaced)
	return nil
}

// isCurrent reports whether c is the current cluster on this machine.
func isCurrent(c *nodes.Cluster) bool {
	l, err := contexts.LoadLocal()
	return err == nil && l != nil && l.Dir == c.Dir()
}

// RefreshCurrent updates the stored addresses of the current cluster after its nodes or their addresses have changed.
func RefreshCurrent(c *nodes.Cluster) error {
	if !isCurrent(c) {
		return nil
	}
	return localOf(c).Save()
}

// LeaveTakenPorts moves the named nodes, or all nodes, from ports that other programs have taken, and tells the user.
func (a *App) LeaveTakenPorts(ctx context.Context, c *nodes.Cluster, names ...string) error {
	moves, err := c.LeaveTakenPorts(ctx, names...)
	if err != nil || len(moves) == 0 {
		return err
	}
	for _, m := range moves {
		a.Note("%s", m)
	}
	return RefreshCurrent(c)
}

// LeaveCurrent stops using a stopped local cluster as the default. The context that was current before that cluster becomes current
// again.
func (a *App) LeaveCurrent(c *nodes.Cluster) error {
	if isCurrent(c) {
		if err := contexts.RemoveLocal(); err != nil {
			return err
		}
	}
	before, err := c.Replace("")
	if err != nil || before == "" {
		return err
	}
	f, err := LoadContexts()
	if err != nil || f.Current != "" || f.Use(before) != nil {
		return err // the user has since chosen another context, or has removed the earlier one
	}
	if err := f.Save(); err != nil {
		return err
	}
	a.Note("the current context is %s again", before)
	return nil
}

// AllowRoots lets a cluster's nodes use the storage roots from the environment, the configuration file and --allowed-root. The
// permission persists across restarts. AllowRoots returns the newly added roots.
func AllowRoots(c *nodes.Cluster, given []string) (added []string, err error) {
	var roots []string
	// The nodes report any error in the configuration when they start.
	if r := config.Load(config.Sources{File: os.Getenv(config.FileVariable), Environ: os.Environ()}); r.Err() == nil {
		roots = r.Config.AllowedRoots()
	}
	for _, g := range given {
		url, err := rootURL("--allowed-root", g)
		if err != nil {
			return nil, err
		}
		roots = append(roots, url)
	}
	if len(roots) == 0 {
		return nil, nil
	}
	return c.Allow(roots...)
}

// DataRootFlag adds --data-root to a command that starts nodes.
func DataRootFlag(cmd *cobra.Command, roots *[]string) {
	cmd.Flags().StringArrayVar(roots, "data-root", nil, "path or URL of another `directory` in which jobs may read and write files; may be repeated")
}

// AllowData lets a cluster's jobs use the files below the given paths and URLs. The permission persists across restarts.
func AllowData(c *nodes.Cluster, given ...string) error {
	for _, g := range given {
		url, err := rootURL("--data-root", g)
		if err != nil {
			return err
		}
		urls := []string{url}
		if path, local := strings.CutPrefix(url, "file://"); local { // some languages resolve symbolic links in their working directory, and others do not
			if resolved, err := filepath.EvalSymlinks(path); err == nil {
				urls = append(urls, "file://"+resolved)
			}
		}
		if err := c.AllowData(urls...); err != nil {
			return err
		}
	}
	return nil
}

// rootURL converts a URL, or the path of an existing directory, to the URL of a root.
func rootURL(flag, given string) (string, error) {
	path, isFile := strings.CutPrefix(given, "file://")
	if !isFile && strings.Contains(given, "://") {
		return given, nil
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return "", exit.Errorf(exit.Usage, "%s %s is not a directory; create it first", flag, given)
	}
	return "file://" + path, nil
}

// LocalCluster returns the current local cluster if the command targets that cluster, regardless of how the target was specified.
func (t Target) LocalCluster() *contexts.Local {
	if t.Local != nil {
		return t.Local
	}
	l, err := contexts.LoadLocal()
	if err != nil || l == nil || !slices.ContainsFunc(t.Addresses, func(a string) bool { return slices.Contains(l.Addresses, a) }) {
		return nil
	}
	return l
}
