// Package cookbook runs the commands in the README of each recipe in examples, and compares their output with its expected.txt.
package cookbook
