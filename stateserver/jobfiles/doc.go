// Package jobfiles manages the files of jobs in checkpoint storage. It covers the jobs' directories, which stay open while a node
// serves, the files of a subtask at a checkpoint, and the uploads that end in an ack.
package jobfiles
