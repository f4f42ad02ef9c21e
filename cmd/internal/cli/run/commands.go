// Package run implements the `run` and `logs` commands, which start a program's processes and show their output.
package run

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
