// Package snapshots reads and writes checkpoints and savepoints in directories, independently of the jobs that took those
// snapshots.
package snapshots
