package inspect

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// These functions copy a client's messages field by field, so as to drop unknown fields, which could be of any size.

func name(text string) string { return probe.Cut(text, probe.MaxNameBytes) }

// ProcessOf describes the process of a stream.
func ProcessOf(h *holdfastv1.Hello) *holdfastv1.Process {
	p := h.GetProcess()
	return &holdfastv1.Process{
		ProcessId: h.GetProcessId(), Host: name(p.GetHost()), Pid: p.GetPid(), Release: name(cmp.Or(p.GetRelease(), h.GetRelease())),
		Client: name(cmp.Or(p.GetClient(), strings.TrimSpace(h.GetClientName()+" "+h.GetClientVersion()))),
	}
}

// BoundSample returns a copy of a subtask's record sample, truncated to the limits.
func BoundSample(s *holdfastv1.RecordSample, subtask uint32) *holdfastv1.RecordSample {
	return &holdfastv1.RecordSample{
		Kind: s.Kind, Operator: name(s.Operator), TimestampMs: s.TimestampMs, TimeMs: s.TimeMs, SubtaskIndex: subtask,
		Key: probe.Cut(s.Key, probe.MaxTextBytes), Value: probe.Cut(s.Value, probe.MaxTextBytes), Detail: probe.Cut(s.Detail, probe.MaxTextBytes),
	}
}

// BoundFunctions returns the reported times of a chain's functions, truncated to the limits.
func BoundFunctions(reported []*holdfastv1.FunctionTime, chain []string) (kept []*holdfastv1.FunctionTime) {
	for _, f := range reported {
		if len(kept) < probe.MaxFunctions && slices.Contains(chain, f.OperatorUid) {
			kept = append(kept, &holdfastv1.FunctionTime{OperatorUid: f.OperatorUid, Function: name(f.Function), MsPerSecond: min(f.MsPerSecond, 1000)})
		}
	}
	return kept
}

// BoundMetrics returns the valid metrics of a chain, each once, and whether the limits have left any out. A gauge without a finite value is
// left out silently.
func BoundMetrics(reported []*holdfastv1.Metric, chain []string) (kept []*holdfastv1.Metric, truncated bool) {
	var sums Sums
	for i, m := range reported {
		if i >= probe.MaxMetrics || !probe.WithinLimits(m) || !slices.Contains(chain, m.OperatorUid) {
			truncated = true
			continue
		}
		h := m.GetHistogram()
		if !probe.Finite(m.GetGauge() + h.GetSum() + h.GetMin() + h.GetMax()) {
			continue
		}
		if h != nil {
			h.ProtoReflect().SetUnknown(nil)
		}
		sums.AddSubtask(&holdfastv1.Metric{OperatorUid: m.OperatorUid, Function: m.Function, Group: m.Group, Name: m.Name, Value: m.Value})
	}
	for _, sum := range sums.Sorted() {
		kept = append(kept, sum.Total)
	}
	return kept, truncated || sums.Truncated
}
