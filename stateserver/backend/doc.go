// Package backend defines the state backends that keep a subtask's working state on the state host instead of in the log. The
// package contains the backends' interface, the registry of factories, and the code that backends share. See DESIGN.md for the
// rules. Every backend, including a custom one, must pass the suite in backendtest.
package backend
