package access

// Role is what a rule gives. The numbers are those of the API.
type Role int32

// The roles.
const (
	// Look shows jobs and the cluster, but no state.
	Look Role = iota + 1
	// ReadState reads state, live and in checkpoints and savepoints.
	ReadState
	// RunJobs submits jobs and works for them.
	RunJobs
	// Operate changes jobs that run.
	Operate
	// Administer changes the cluster and the rules.
	Administer
)
