// Command holdfast starts clusters and workers, administers jobs, reads state, and runs a demo. `holdfast --help` lists all
// commands.
package main

import (
	"os"
	"runtime/debug"

	"github.com/holdfast-io/holdfast/cmd/internal/cli"
)

func main() {
	// A panic in a command's own goroutine prints one line. This setting also suppresses the stack trace of a panic in any other
	// goroutine.
	debug.SetTraceback("none")
	os.Exit(int(cli.Main(os.Args[1:], os.Stdout, os.Stderr)))
}
