// Package job implements `list`, `describe`, `stop`, `cancel`, `rescale`, `savepoint` and the other commands that act on a job.
package job

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
