package daemon

import "github.com/spf13/cobra"

// Tree is holdfastd with its flags, for what is written from them: its man page and completion scripts. It is not for
// running; Main is.
func Tree() *cobra.Command {
	cmd, _ := command(nil)
	return cmd
}
