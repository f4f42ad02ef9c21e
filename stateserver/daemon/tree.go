package daemon

import "github.com/spf13/cobra"

// Tree returns the command holdfastd with its flags, for generating the man page and completion scripts. To run a node, use Main.
func Tree() *cobra.Command {
	cmd, _ := command(nil)
	return cmd
}
