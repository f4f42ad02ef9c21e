// Package backendtest is the test suite that every state backend must pass, whether built in or custom.
//
//	func TestConformance(t *testing.T) { backendtest.Run(t, mybackend.New) }
//
// It checks each guarantee of package backend against a map. It takes some seconds, and should be run with -race too.
package backendtest
