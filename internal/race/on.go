//go:build race

package race

// Enabled is true if this build has the race detector.
const Enabled = true
