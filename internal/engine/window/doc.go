// Package window provides the operators for windows and joins. These operators are functions with keyed state and timers; nodes
// know only the operators' definitions. Times are in milliseconds since 1970. All clients are tested against
// clients/conformance/windows.json.
package window
