// Package cookbook runs the commands in the README of each recipe in examples, and compares their output with its expected.txt. It also
// runs the last release's recipes on that release and on this build, and compares what they write.
package cookbook
