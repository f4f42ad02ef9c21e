// Package boltbackend is a small but complete example of a custom state backend, with one bbolt file for each working state. It
// passes the suite of package backendtest. The neighbouring command holdfastd-bolt is a daemon that includes this backend.
//
// It is not meant for production: every checkpoint writes the whole state, and expired entries are removed only when their key is
// written again or room is needed.
package boltbackend
