// Package soak shows that nothing grows while Holdfast runs for a long time. Three nodes run a program in Go, one in Python, a SQL pipeline
// and the views of one database. `holdfast sql serve --local` maintains those of a second database. The load is steady and has a fixed set
// of keys, so correct state has a fixed size.
//
// Each period has the same deployments and faults, and ends with samples of everything that could grow. A process that is killed forgets
// its leaks, so the first node, one worker of each language, and the command with its private node live for the whole run.
//
// A series must level off, or keep to the bound that the product gives it. In the end every result is compared with an oracle.
//
// HOLDFAST_TEST_SOAK_TIME is the length of the run. Without it there are two periods, which is too few to tell whether a series is level.
// The directory build/soak-LENGTH gets all samples, the table of verdicts so far, and the profiles of each period.
package soak
