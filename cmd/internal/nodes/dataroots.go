package nodes

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// AllowData adds directories in which jobs may read and write files. The change applies to nodes that are started afterwards.
func (c *Cluster) AllowData(urls ...string) error {
	return c.locked(func() error {
		for _, u := range urls {
			if err := cmp.Or(checkCommas(u), c.checkOverlap(u)); err != nil {
				return exit.Errorf(exit.Usage, "%w", err)
			}
			if !slices.Contains(c.dataRoots, u) {
				c.dataRoots = append(c.dataRoots, u)
			}
		}
		return nil
	})
}

func (c *Cluster) checkOverlap(url string) error {
	_, err := connector.ParseRoots([]string{url}, append([]string{c.dir, c.tlsDir}, c.roots...))
	return err
}

// connectorArgs returns a node's connector flags. It returns none if `binary` is from a release that lacks these flags. A data
// directory that has since become a checkpoint location is left out.
func (c *Cluster) connectorArgs(binary string) (args []string) {
	const rootsFlag = "--connector-allowed-roots"
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if help, _ := exec.CommandContext(ctx, binary, "--help").CombinedOutput(); !bytes.Contains(help, []byte(rootsFlag)) {
		return nil
	}
	given := config.Load(config.Sources{File: os.Getenv(config.FileVariable), Environ: os.Environ()})
	if roots := slices.DeleteFunc(slices.Clone(c.dataRoots), func(u string) bool { return c.checkOverlap(u) != nil }); len(roots) > 0 {
		args = append(args, rootsFlag, strings.Join(append(roots, given.Config.Node.Connector.Roots()...), ","))
	}
	if c.tlsDir == "" && !given.IsSet("connector.allow-no-login") {
		args = append(args, "--connector-allow-no-login")
	}
	return args
}
