// Package filesystem is the state backend of that name (formerly hashmap). It keeps working state on the host's heap, and snapshots
// in the checkpoint storage. DESIGN.md explains why a cut costs nothing, and a snapshot only as much as has changed.
package filesystem
