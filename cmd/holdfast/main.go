// Command holdfast starts clusters and workers, administers jobs, reads state, and runs a demo. `holdfast --help` lists all
// commands.
package main

import (
	"os"
	"runtime/debug"

	"github.com/holdfast-io/holdfast/cmd/internal/cli"
)

func main() {
	// For a panic in a command's own goroutine, the program prints one line instead of a stack trace. This setting suppresses the
	// stack trace for all other goroutines too.
	debug.SetTraceback("none")
	os.Exit(int(cli.Main(os.Args[1:], os.Stdout, os.Stderr)))
}
