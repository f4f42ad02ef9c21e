package access

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// Role is a set of permissions that a rule grants.
type Role = holdfastv1.Role

// The roles.
const (
	// Look allows viewing jobs and the cluster, but not state. Every role includes it.
	Look = holdfastv1.Role_ROLE_LOOK
	// ReadState allows reading state, both live and in checkpoints and savepoints.
	ReadState = holdfastv1.Role_ROLE_READ_STATE
	// RunJobs allows submitting jobs and running their workers. It includes ReadState.
	RunJobs = holdfastv1.Role_ROLE_RUN_JOBS
	// Operate allows changing running jobs.
	Operate = holdfastv1.Role_ROLE_OPERATE
	// Administer includes all other roles, and allows changes to the cluster and its rules.
	Administer = holdfastv1.Role_ROLE_ADMINISTER
)
