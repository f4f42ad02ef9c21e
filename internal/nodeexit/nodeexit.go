// Package nodeexit names the exit statuses of a node that has found a fault. They are those of sysexits.h.
package nodeexit

const (
	// Damaged means that the node's data directory is damaged, so that no restart will help.
	Damaged = 65
	// MustStop means that a write has failed, or that an invariant is broken.
	MustStop = 70
)
