package traits

import holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"

// Edition030 is the value of JobSpec.defaults for a job that keeps the behaviour of release 0.3.0.
const Edition030 = "0.3.0"

// Keeps030 reports whether a job keeps the behaviour of release 0.3.0 (coordinator/defaults/DESIGN.md).
func Keeps030(spec *holdfastv1.JobSpec) bool { return spec.GetDefaults() == Edition030 }
