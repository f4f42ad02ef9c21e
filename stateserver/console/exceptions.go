package console

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

func exceptionsPage(j *job, p *page) error {
	for _, e := range slices.Backward(j.GetExceptions()) {
		where := text("the whole job")
		if e.GetOperatorUid() != "" {
			where = j.subtaskLink(e.GetOperatorUid(), e.GetSubtaskIndex())
		}
		details := e.GetError().GetMetadata()
		b := block{
			Title: moment(e.GetTimeMs()), Badge: badge(word(e.GetExceptionClass(), "EXCEPTION_CLASS_")),
			Code: lines(strings.TrimSpace(e.GetError().GetMessage())), Stack: lines(strings.TrimSpace(details["stack"])),
			Facts: []fact{
				{"Subtask", where}, {"Node", text(nodeName(e.GetNodeName(), e.GetNodeId()))}, {"Process", code(jobview.ProcessName(j.JobDescription, e.GetProcessId()))},
				{"Reason", code(strings.TrimPrefix(e.GetError().GetReason().String(), "ERROR_REASON_"))},
			},
		}
		for _, name := range slices.Sorted(maps.Keys(details)) {
			if name != "stack" && details[name] != "" {
				b.Facts = append(b.Facts, fact{plain(name), code(details[name])})
			}
		}
		p.add(b)
	}
	if len(p.Blocks) == 0 {
		p.add(block{Title: "Exceptions", Note: "No attempt of the job has failed or was lost."})
	}
	return nil
}
