//go:build full

package protocol

import (
	"regexp"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// punctuation is where languages differ when they show a key with its count.
var punctuation = regexp.MustCompile(`\W`)

// reports are section 18. integration/e2e/observing checks metrics, dropped records and log lines.
var reports = []scenario{
	{"18.3", "the time of a function that does not return is reported", func(r *rig) {
		r.run()
		r.produce("hold:x")
		r.holds("x")
		r.await("the time of the counter", func() bool {
			return slices.ContainsFunc(r.stream.Source.Load().GetFunctions(), func(f *holdfastv1.FunctionTime) bool {
				return f.GetOperatorUid() == "counter" && f.GetMsPerSecond() > 0
			})
		})
		r.op.Release("x")
	}},
	{"18.4", "a peek gets what is emitted after it, up to its limit", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		r.send(&holdfastv1.HostMessage_Peek{Peek: &holdfastv1.Peek{Operator: "counter", Limit: 2, WaitMs: 60_000}})
		r.sync()
		r.produce("a", "b", "c")
		r.prints("a=2", "b=1", "c=1")
		beats := r.stream.Heartbeats.Load()
		r.await("the samples", func() bool { return len(r.stream.Samples()) >= 2 && r.stream.Heartbeats.Load() > beats+1 })
		var values string
		for _, s := range r.stream.Samples() {
			values += punctuation.ReplaceAllString(s.GetValue(), "") + " "
		}
		r.want("18.4", "the samples", values, "a2 b1 ")
	}},
}
