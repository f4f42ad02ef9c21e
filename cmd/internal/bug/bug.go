// Package bug turns a panic in any goroutine into a one-line message for the user. The stack trace, which only developers need,
// goes to a file.
package bug

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/exit"
)

// Address is the URL at which users report bugs.
const Address = "https://github.com/holdfast-io/holdfast/issues"

// Tell prints the one-line report of a recovered panic. Call it from the deferred function, while the panicking stack is still
// available.
func Tell(w io.Writer, value any) {
	line := fmt.Sprintf("holdfast: a bug of holdfast: %s; please report it at %s", strings.Join(strings.Fields(fmt.Sprint(value)), " "), Address)
	if name := keepStack(value); name != "" {
		line += " with the file " + name
	}
	fmt.Fprintln(w, line)
}

func keepStack(value any) string {
	f, err := os.CreateTemp("", "holdfast-bug-*.txt")
	if err != nil {
		return ""
	}
	_, err = fmt.Fprintf(f, "%v\n\n%s", value, debug.Stack())
	if e := f.Close(); err != nil || e != nil {
		return ""
	}
	return f.Name()
}

// Go runs f in a new goroutine. If f panics, the process prints a one-line report instead of a stack trace, and exits with a
// failure code.
func Go(f func()) { go Guarded(f)() }

// Guarded wraps f with the same panic handling as [Go]. Use it where a WaitGroup or an AfterFunc starts the goroutine.
func Guarded(f func()) func() {
	return func() {
		defer func() {
			if v := recover(); v != nil {
				Tell(os.Stderr, v)
				os.Exit(int(exit.Failure))
			}
		}()
		f()
	}
}
