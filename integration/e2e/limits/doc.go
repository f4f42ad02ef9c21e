// Package limits runs jobs that grow without end, and input beyond the stated limits, against nodes with little memory.
package limits
