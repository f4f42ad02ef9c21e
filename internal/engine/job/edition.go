package job

import "github.com/holdfast-io/holdfast/internal/engine/rowcodec"

// takesDefaults reports whether the program's client can behave as an earlier release.
func (e *Environment) takesDefaults() bool { return e.onNode == nil || e.onNode.TakesDefaults }

// followEdition gives the program the behaviour of a release for one generation of its job. It returns the function to call when that
// generation has ended.
func (e *Environment) followEdition(edition string) (end func()) {
	if e.takesDefaults() {
		e.FollowEdition(edition)
	}
	if e.onNode == nil && e.Keeps030() {
		return rowcodec.ReadAs030()
	}
	return func() {}
}
