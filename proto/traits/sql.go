package traits

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// IsSQL reports whether the nodes run a job themselves, from a stored plan.
func IsSQL(s *holdfastv1.JobSpec) bool {
	return len(s.GetOperators()) > 0 && s.GetOperators()[0].GetSql() != nil
}
