// Statements reports each if and switch that hides another statement in its header. With -fix, it moves that statement to a line of its own.
//
// A header may declare variables, and it may assign a variable that the condition tests, as in "if err = f(); err != nil".
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
)

func main() {
	fix := flag.Bool("fix", false, "rewrite the files")
	flag.Parse()
	failed := false
	for _, path := range flag.Args() {
		if err := checkFile(path, *fix); err != nil {
			fmt.Fprintln(os.Stderr, err)
			failed = true
		}
	}
	if failed {
		os.Exit(1)
	}
}

func checkFile(path string, fix bool) error {
	source, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	found, err := findHidden(path, source)
	if err != nil || len(found) == 0 {
		return err
	}
	if fix {
		fixed, err := splitAll(path, source)
		if err != nil {
			return err
		}
		return os.WriteFile(path, fixed, 0o644)
	}
	var findings []error
	for _, h := range found {
		findings = append(findings, fmt.Errorf("%s: put this statement on a line of its own; make fix-lint does that", h.start))
	}
	return errors.Join(findings...)
}
