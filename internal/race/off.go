//go:build !race

// Package race tells tests whether they were built with the race detector. The detector changes what is on the heap, and makes
// everything slower.
package race

// Enabled is true if this build has the race detector.
const Enabled = false
