// Package largestate measures how the size of a job's state affects its recovery, checkpoints and throughput. See README.md.
package largestate
