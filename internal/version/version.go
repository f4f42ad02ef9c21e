// Package version names this build.
package version

// Version is the version that every binary and the protocol's Welcome report.
const Version = "0.6.0"
