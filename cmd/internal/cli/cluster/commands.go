// Package cluster implements the `cluster`, `node`, `init` and `snapshot` commands, which set up and administer nodes.
package cluster

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
