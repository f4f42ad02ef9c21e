// Package leader implements the duties of the leading node: the loop around the coordinator's driver, and the exporter, which
// writes and deletes the files of checkpoints and savepoints as the log has decided.
package leader
