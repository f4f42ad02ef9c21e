// Package access implements the `whoami`, `rules`, `quota`, `token` and `certificate` commands.
package access

import "github.com/holdfast-io/holdfast/cmd/internal/cli/core"

// Commands builds the commands of this package.
type Commands struct{ *core.App }
