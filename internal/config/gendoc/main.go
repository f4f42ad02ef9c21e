// Command gendoc writes the reference page of the configuration, and the names of the configuration keys for clients in other
// languages.
package main

import (
	"fmt"
	"os"

	"github.com/holdfast-io/holdfast/internal/config"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: gendoc PAGE KEYS")
		os.Exit(2)
	}
	for i, text := range [][]byte{[]byte(config.Reference()), config.ClientKeys()} {
		if err := os.WriteFile(os.Args[i+1], text, 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "gendoc:", err)
			os.Exit(1)
		}
	}
}
