//go:build full

package simple

import (
	"slices"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

var reports = []scenario{
	{"S29", "a report names the functions of the open instances", func(r *rig) {
		r.run()
		r.wantsReports = true
		r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_ReportWanted{ReportWanted: &simplev1.ReportWanted{}}})
		r.await("the report of the counter", func() bool {
			return slices.ContainsFunc(r.reported, func(f *simplev1.FunctionReport) bool {
				return f.GetName() == "counter" && f.GetInstance() == r.instances[r.step("counter")]
			})
		})
	}},
	{"S30", "an answer has the samples that its call wants, and no more", func(r *rig) {
		r.run()
		r.feed("a")
		r.peeks = map[string]uint32{"counter": 2}
		r.feed("a", "b", "c")
		r.prints("a=1", "a=2", "b=1", "c=1")
		var values []string
		for _, s := range r.samples {
			values = append(values, s.GetFunction()+" "+s.GetValue())
		}
		r.want("the samples", values, []string{"counter a=2", "counter b=1"})
	}},
}
