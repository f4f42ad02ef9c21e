// Package rocksdb is the state backend for state that is larger than memory: a log-structured merge tree on the host's disk. It
// uses Pebble (github.com/cockroachdb/pebble), a Go implementation of RocksDB's design, and has the name that Flink's users know.
// DESIGN.md has the formats.
package rocksdb
