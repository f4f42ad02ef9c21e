package sql

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strconv"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/internal/memlimit"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// mostSelects limits the SELECTs that run in one directory at a time.
const mostSelects = 32

// runLocal runs a script on the private node of its job.
func (c *command) runLocal(ctx context.Context, r *holdfastv1.SubmitSqlRequest) error {
	if c.remove {
		return c.runNamed(ctx, c.name, r)
	}
	name, selects, err := plan.Outline(r.GetText())
	if refused, ok := errors.AsType[*refusal.Error](err); ok {
		return c.refuse(refused.Render(r.GetText()))
	}
	if err != nil {
		return err
	}
	if selects {
		r.Name = cmp.Or(c.name, name, "select")
		return c.selectLocally(ctx, r)
	}
	if !c.rebuild { // a private node has one job, so the node must not choose another name
		r.Name = cmp.Or(c.name, name)
	}
	return c.runNamed(ctx, cmp.Or(c.name, name), r)
}

func (c *command) runNamed(ctx context.Context, name string, r *holdfastv1.SubmitSqlRequest) error {
	dir := core.PrivateDir("sql-" + name)
	err := c.onPrivateNode(ctx, dir, r)
	if errors.Is(err, core.ErrPrivateNodeInUse) {
		return exit.Errorf(exit.Refused, "another `holdfast sql --local` is running this job in %s; interrupt it first, or give a different script its own --name", dir)
	}
	return err
}

// selectLocally takes the first free directory. If a command was killed there, the node cleans up after it.
func (c *command) selectLocally(ctx context.Context, r *holdfastv1.SubmitSqlRequest) (err error) {
	r.Rebuild = true
	for i := range mostSelects {
		if err = c.onPrivateNode(ctx, core.PrivateDir("select-"+strconv.Itoa(i)), r); !errors.Is(err, core.ErrPrivateNodeInUse) {
			break
		}
	}
	return err
}

func (c *command) onPrivateNode(ctx context.Context, dir string, r *holdfastv1.SubmitSqlRequest) error {
	return c.withPrivateNode(ctx, dir, scriptCache, func(ctx context.Context) error { return c.run(ctx, r) })
}

// withPrivateNode calls `use`, and removes the node's directory if nothing is left to continue or to clean up.
func (c *command) withPrivateNode(ctx context.Context, dir, cache string, use func(context.Context) error) error {
	_, err := os.Stat(dir)
	c.leavesNothing = err != nil
	node := core.PrivateNode{Dir: dir, Fresh: c.isDamaged, DataRoots: c.dataRoots, Metrics: c.metrics, Quiet: true, Unneeded: func() bool { return c.leavesNothing }}
	node.Flags = cacheFlags(cache)
	return c.WithPrivateNode(ctx, node, func(ctx context.Context, private *nodes.Cluster) error {
		c.private = private
		return use(ctx)
	})
}

// These are the sizes of a private node's cache. Served views read whole pages, and keep the busy ones in their working copy.
const scriptCache, servedCache = "512 mb", "256 mb"

// cacheFlags keeps the cache of a private node from growing with a large machine, which it often shares with the database.
func cacheFlags(size string) []string {
	const large = 6 << 30
	chosen := os.Getenv("HOLDFAST_STATE_CACHE_SIZE") != "" || os.Getenv("HOLDFAST_MEMORY_BUDGET") != "" || os.Getenv("GOMEMLIMIT") != ""
	if chosen || min(memlimit.Machine(), memlimit.Find().Bytes) < large {
		return nil
	}
	return []string{"--state-cache-size", size}
}
