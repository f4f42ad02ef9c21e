// Package job executes a job. It reads the settings, submits the specification, runs the slots of this process, and stands by while
// another release runs the job. The Go client and the node's runner both start jobs through an [Environment].
package job
