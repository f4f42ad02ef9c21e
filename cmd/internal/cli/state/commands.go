// Package state implements the `state`, `diff` and `verify` commands, which read the state of jobs, checkpoints and savepoints.
package state

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
