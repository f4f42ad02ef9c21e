//go:build full

// Package protocol holds clients to docs/internals/protocol.md: it starts the test operator of a
// language as a process, and plays the host and Kafka for it.
package protocol

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/clients/conformance"
)

// scenario is one rule of the protocol, seen from outside of a client.
type scenario struct {
	rule, name string
	run        func(*rig)
}

func (s scenario) title() string { return s.rule + " " + s.name }

// scenarios are all, by the chapters of the page.
var scenarios = slices.Concat(submits, streams, messages, discoveries, assignments, states, checkpoints, resumes, ends, sinks, edges, times, reports, elsewhere, golden, faults)

func TestProtocol(t *testing.T) {
	for _, l := range chosen(t) {
		t.Run(l.Name, func(t *testing.T) {
			for _, s := range scenarios {
				t.Run(s.title(), func(t *testing.T) {
					t.Parallel()
					l.Hold(t, "protocol", s.title(), func(t testing.TB) { s.run(newRig(t, l, s.rule)) })
				})
			}
		})
	}
}

func chosen(t *testing.T) []conformance.Language {
	t.Helper()
	languages, err := conformance.Chosen(conformance.Full)
	if err != nil {
		t.Fatal(err)
	}
	return languages
}
