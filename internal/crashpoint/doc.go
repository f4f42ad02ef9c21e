// Package crashpoint names the places in the code at which a test may kill or pause a process; see DESIGN.md. This works only in
// builds with the tag crashpoints. In all other builds, [Hit] does nothing.
package crashpoint
