package job

import (
	"io"
	"slices"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// shownMs is the minimum time that a function must take to be listed, in milliseconds per second.
const shownMs = 10

// writeSlowest prints the function that takes most of a subtask's time. If there is none, it prints the chain that the other chains
// wait for.
func (a *Commands) writeSlowest(w io.Writer, v descriptionView) {
	if f := v.SlowFunction; f != nil {
		a.WriteField(w, "slowest", "%s: subtask %d spends %s of its time in this function", render.Printable(f.Name), f.Subtask, shareText(&f.MsPerSecond))
	} else if i := slices.IndexFunc(v.Flow, func(f flowView) bool { return f.OperatorUID == v.SlowestOperator }); i >= 0 {
		f := v.Flow[i]
		a.WriteField(w, "slowest", "%s: subtask %d is busy %s of the time, and others wait for it", f.OperatorUID, *f.SlowestSubtask, shareText(f.Busy))
	}
}

func functionTable(functions []jobview.Function) render.Table {
	t := render.Table{Header: []string{"FUNCTION", "OPERATOR", "SLOWEST SUBTASK", "TIME"}}
	for _, f := range functions {
		if f.MsPerSecond >= shownMs {
			t.Add(render.Printable(f.Name), f.OperatorUID, f.Subtask, shareText(&f.MsPerSecond))
		}
	}
	return t
}

// process returns the name of a process for a table.
func (v descriptionView) process(id string) string {
	return view.OrDash(render.Printable(jobview.ProcessName(&holdfastv1.JobDescription{Processes: v.Processes}, id)))
}

func processTable(v descriptionView) render.Table {
	t := render.Table{Header: []string{"PROCESS", "RELEASE", "CLIENT", "SUBTASKS"}}
	running := map[string]int{}
	for _, s := range v.SubtaskList {
		if s.Status == "RUNNING" {
			running[s.ProcessID]++
		}
	}
	for _, p := range v.Processes {
		if n := running[p.GetProcessId()]; n > 0 {
			t.Add(v.process(p.GetProcessId()), view.OrDash(render.Printable(p.GetRelease())), view.OrDash(render.Printable(p.GetClient())), n)
		}
	}
	return t
}
