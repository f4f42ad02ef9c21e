package core

import (
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
)

// FindLocalSQL directs the command's calls to the node on which `holdfast sql --local` runs a job.
func (a *App) FindLocalSQL(job string) error {
	if a.Addresses != "" {
		return exit.Errorf(exit.Usage, "--local cannot be combined with --address")
	}
	dir := PrivateDir("sql-" + job)
	private, err := nodes.Open(dir)
	if err != nil || !slices.ContainsFunc(private.Nodes(), nodes.Node.Running) {
		return exit.Errorf(exit.NotFound, "no `holdfast sql --local` is running the job %q in this directory", job)
	}
	_, err = a.OpenLocal(dir)
	return err
}
