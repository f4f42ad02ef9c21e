// Package jobname defines the valid names of jobs, operators and states.
package jobname

import "regexp"

var valid = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._ -]{0,127}$`)

// Rule describes valid names, for use in messages after "must have".
const Rule = "1 to 128 of the characters A-Z a-z 0-9 . _ - and space, and not start with a dot or a space"

// Valid reports whether a job, an operator or a state may have this name.
func Valid(name string) bool { return valid.MatchString(name) }
