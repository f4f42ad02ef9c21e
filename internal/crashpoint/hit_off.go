//go:build !crashpoints || !unix

package crashpoint

// Enabled is true if this build has crash points.
const Enabled = false

// Hit marks that the process has reached a point. It does nothing in this build.
func Hit(Point) {}
