// Package version names this build.
package version

// Version is what every binary and the protocol's Welcome tell.
const Version = "0.2.0"
