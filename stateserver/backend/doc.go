// Package backend defines the state backends that keep a subtask's working state on its host instead of in the log. It contains
// their interface, the registry of factories, and their shared code. See DESIGN.md for the rules. Every backend, including a custom
// one, must pass the suite in backendtest.
package backend
