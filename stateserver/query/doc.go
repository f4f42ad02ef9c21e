// Package query reads the keyed state of jobs for applications and tools. Reader fetches stored rows from the nodes that hold those
// rows, and Service builds queries on Reader. The rules are F13 to F18 of stateserver/backend/LARGE-STATE.md.
package query
