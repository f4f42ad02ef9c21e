package access

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// Role is a set of permissions that a rule grants.
type Role = holdfastv1.Role

// The roles.
const (
	// Look shows jobs and the cluster, but no state. Every role includes it.
	Look = holdfastv1.Role_ROLE_LOOK
	// ReadState reads state, live and in checkpoints and savepoints.
	ReadState = holdfastv1.Role_ROLE_READ_STATE
	// RunJobs submits jobs and works for them. It includes ReadState.
	RunJobs = holdfastv1.Role_ROLE_RUN_JOBS
	// Operate changes jobs that run.
	Operate = holdfastv1.Role_ROLE_OPERATE
	// Administer includes all other roles, and allows changes to the cluster and its rules.
	Administer = holdfastv1.Role_ROLE_ADMINISTER
)
