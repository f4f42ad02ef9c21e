// Package stores has what releases left on disks, and opens it with this build: data directories of nodes, jobs in
// every status, checkpoints and savepoints of each backend, output that was not published, and a backup.
package stores
