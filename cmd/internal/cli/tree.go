package cli

import (
	"io"

	"github.com/spf13/cobra"
)

// Tree is holdfast with all its commands, flags and topics, for what is written from them: man pages and completion
// scripts. It is not for running; Main is.
func Tree() *cobra.Command {
	root := (&app{stdout: io.Discard, stderr: io.Discard}).root()
	root.SetOut(io.Discard)
	return root
}
