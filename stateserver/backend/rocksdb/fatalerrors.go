package rocksdb

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
)

// logger receives Pebble's log. Pebble logs every compaction at its info level, which becomes the debug level here.
type logger struct {
	log  *slog.Logger
	fail func(error)
}

// Infof implements pebble.Logger.
func (l *logger) Infof(format string, args ...any) {
	l.log.Debug("pebble: " + fmt.Sprintf(format, args...))
}

// Errorf implements pebble.Logger.
func (l *logger) Errorf(format string, args ...any) {
	l.log.Warn("pebble: " + fmt.Sprintf(format, args...))
}

// errFatal is the panic value that Fatalf uses to unwind through Pebble to a method of this package.
var errFatal = errors.New("pebble has hit a fatal error")

// Fatalf implements pebble.Logger. It must not return. Pebble expects Fatalf to end the process, but here only the state is lost.
// If this package called into Pebble, Fatalf unwinds the stack to that call. In one of Pebble's own goroutines, Fatalf ends the
// goroutine.
func (l *logger) Fatalf(format string, args ...any) {
	l.fail(fmt.Errorf("%w: %s", errFatal, fmt.Sprintf(format, args...)))
	if calledFromHere() {
		panic(errFatal)
	}
	runtime.Goexit()
}

// calledFromHere reports whether a method that recovers from panics is on the stack.
func calledFromHere() bool {
	pcs := make([]uintptr, 128)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)])
	for {
		f, more := frames.Next()
		if strings.Contains(f.Function, "backend/rocksdb.guarded") {
			return true
		}
		if !more {
			return false
		}
	}
}

// `guarded` calls f, and turns a panic from Pebble into an error. Such a panic comes from Fatalf, or from a file that differs from
// what Pebble wrote.
func guarded(fail func(error), f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("pebble: %v", r)
			fail(err)
		}
	}()
	return f()
}
