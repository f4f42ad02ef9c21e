package main

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"testing"
)

// fixtures stands in for a test, so that a turn can use the tests' PostgreSQL, registry and DuckDB. It has only the methods that those call.
type fixtures struct {
	testing.TB
	ctx      context.Context
	cleanups []func()
	err      error
}

// withFixtures calls use and then the cleanups. It returns the error of use, or the message of a fixture that has failed.
func withFixtures(ctx context.Context, use func(*fixtures) error) error {
	f, done := &fixtures{ctx: ctx}, make(chan struct{})
	go func() {
		defer close(done)
		f.err = use(f)
	}()
	<-done
	cleanUp(f.cleanups)
	return f.err
}

// keep lets the fixtures that have started so far outlive the turn. The caller must pass the result to cleanUp.
func (f *fixtures) keep() []func() {
	kept := f.cleanups
	f.cleanups = nil
	return kept
}

func cleanUp(cleanups []func()) {
	for _, cleanup := range slices.Backward(cleanups) {
		cleanup()
	}
}

func (f *fixtures) Helper()                         {}
func (f *fixtures) Context() context.Context        { return f.ctx }
func (f *fixtures) Cleanup(cleanup func())          { f.cleanups = append(f.cleanups, cleanup) }
func (f *fixtures) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }
func (f *fixtures) Fatal(args ...any)               { f.Fatalf("%s", fmt.Sprint(args...)) }

func (f *fixtures) Fatalf(format string, args ...any) {
	f.err = fmt.Errorf(format, args...)
	runtime.Goexit()
}
