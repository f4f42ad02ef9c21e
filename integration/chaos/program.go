package chaos

import (
	"testing"

	"github.com/holdfast-io/holdfast/integration/chaos/job"
	"github.com/holdfast-io/holdfast/integration/harness"
)

// Program is what runs the job. It counts the records of the input by key under
// job.OperatorUID, and emits each with its number.
type Program struct {
	Path string
	// Args are the flags that say what the job is.
	Args func(job.Job) []string
	// State is the name of the counts.
	State string
	// Parse reads the value of a record that was put out.
	Parse func(value string) (job.Result, error)
}

// OwnProgram returns a build of the operator of the chaos: harness.ChaosOperator or harness.CrashOperator.
func OwnProgram(t testing.TB, build string) Program {
	t.Helper()
	return Program{Path: harness.Binary(t, build), Args: job.Job.Args, State: job.State, Parse: job.ParseResult}
}
