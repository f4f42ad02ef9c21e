// Package sink implements the `sink` command, which shows and repairs exactly-once output.
package sink

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
