// Command holdfastd is one node of a Holdfast cluster.
package main

import (
	"fmt"
	"os"

	"github.com/holdfast-io/holdfast/internal/memlimit"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func main() {
	if err := memlimit.Decommit(); err != nil {
		fmt.Fprintf(os.Stderr, "holdfastd: free memory counts towards RLIMIT_DATA; start the node with GODEBUG=harddecommit=1: %v\n", err)
	}
	daemon.Main()
}
