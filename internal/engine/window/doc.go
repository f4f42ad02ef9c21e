// Package window provides the operators for windows and joins. They are functions with keyed state and timers; nodes know only
// their definitions. Times are in milliseconds since 1970. All clients are tested against clients/conformance/windows.json.
package window
