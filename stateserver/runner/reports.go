package runner

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// reportEvery is how often a program is asked for a report.
const reportEvery = time.Second

// `reports` routes the reports of a program. The session's mu guards this struct.
type reports struct {
	// `wanted` is set if the program sends reports. `asked` is set while the session waits for a report.
	wanted, asked bool
	// `instances` holds the instances by number.
	instances map[uint32]*probe.Remote
	log       *probe.Log
}

// askForReport asks the program for a report, unless an earlier request is still unanswered.
func (x *session) askForReport() {
	var ask bool
	x.change(func() { ask, x.reports.asked = x.reports.wanted && !x.reports.asked, x.reports.wanted })
	if ask {
		x.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_ReportWanted{ReportWanted: &simplev1.ReportWanted{}}})
	}
}

// `reported` passes a report on to the slots. Each slot's heartbeat carries the report to that slot's host.
func (x *session) reported(r *simplev1.Report) {
	byInstance := map[uint32][]*simplev1.FunctionReport{}
	for _, f := range r.GetFunctions() {
		byInstance[f.GetInstance()] = append(byInstance[f.GetInstance()], f)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.reports.asked = false
	for number, functions := range byInstance {
		if remote := x.reports.instances[number]; remote != nil { // otherwise the instance was closed meanwhile
			remote.Update(functions)
		}
	}
	for _, line := range r.GetLogLines() {
		x.reports.log.AddOfProgram(line.GetTimeMs(), line.GetLevel(), line.GetText())
	}
}

// startReports connects the instance with the probe of its attempt, if the program sends reports.
func (in *instance) startReports(at rounds.Place) {
	in.session.change(func() {
		if r := &in.session.reports; r.wanted && at.Probe != nil {
			in.samples, r.instances[in.number] = at.Probe.Samples, at.Probe.Remote(at.OperatorUID)
		}
	})
}

func (in *instance) stopReports() {
	in.session.change(func() { delete(in.session.reports.instances, in.number) })
}

// `sampling` requests samples in the call c while a user is peeking. It returns a wrapper around `take` that also keeps the
// samples. `take` may be nil.
func (in *instance) sampling(c *simplev1.Call, b *rounds.Batch, take func(*simplev1.Answer) error) func(*simplev1.Answer) error {
	if in.samples != nil {
		c.Peeks = in.samples.Wanted()
	}
	if c.Peeks == nil {
		return take
	}
	return func(a *simplev1.Answer) error {
		for _, s := range a.GetSamples() {
			if c.Peeks[s.GetFunction()] > 0 && int(s.GetCause()) < len(b.Times) {
				in.samples.Tap(s.GetFunction()).Add(probe.Record{Value: s.GetValue(), Timestamp: b.Times[s.GetCause()]})
			}
		}
		if take == nil {
			return nil
		}
		return take(a)
	}
}
