// Package queries tests queries against real processes: rules F13 to F18 of stateserver/backend/LARGE-STATE.md, and every client.
package queries
