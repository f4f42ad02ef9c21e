// Package jobfiles manages the files of jobs in checkpoint storage: their directories, which stay open while a node serves, the
// files of a subtask at a checkpoint, and the uploads that end in an ack.
package jobfiles
