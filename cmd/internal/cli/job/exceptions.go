package job

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/view"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// exceptionsShown is the number of exceptions that `describe` shows by default.
	exceptionsShown = 5
	// exceptionsKept is the number of exceptions that the cluster keeps.
	exceptionsKept = coordinator.MaxExceptions
)

// exceptionView describes how an attempt ended.
type exceptionView struct {
	TimeMs int64 `json:"time_ms"`
	// Class is USER, EXTERNAL or INTERNAL for a failure, LOST for a process or a
	// node that is gone.
	Class        string      `json:"class"`
	OperatorUID  string      `json:"operator_uid"`
	SubtaskIndex uint32      `json:"subtask_index"`
	Attempt      uint64      `json:"attempt"`
	NodeID       string      `json:"node_id"`
	NodeName     string      `json:"node_name,omitempty"`
	ProcessID    string      `json:"process_id,omitempty"`
	Error        *view.Error `json:"error"`
	Stack        string      `json:"stack,omitempty"`
}

// viewExceptions returns the exceptions of a job, newest first.
func viewExceptions(records []*holdfastv1.ExceptionRecord) (out []exceptionView) {
	for _, e := range slices.Backward(records) {
		v := exceptionView{
			TimeMs: e.GetTimeMs(), Class: strings.TrimPrefix(e.GetExceptionClass().String(), "EXCEPTION_CLASS_"),
			OperatorUID: e.GetOperatorUid(), SubtaskIndex: e.GetSubtaskIndex(), Attempt: e.GetAttempt(),
			NodeID: e.GetNodeId(), NodeName: e.GetNodeName(), ProcessID: e.GetProcessId(), Error: view.ErrorOf(e.GetError()),
		}
		if v.Error != nil {
			v.Stack = e.GetError().GetMetadata()["stack"]
			v.Error = without(v.Error, "stack")
		}
		out = append(out, v)
	}
	return out
}

// `without` returns the error with the given metadata key removed, because that key is shown separately.
func without(e *view.Error, key string) *view.Error {
	c := *e
	c.Metadata = nil
	for k, v := range e.Metadata {
		if k != key {
			if c.Metadata == nil {
				c.Metadata = map[string]string{}
			}
			c.Metadata[k] = v
		}
	}
	return &c
}

// `subtask` returns the name of the failed subtask. A failure of the whole job has no subtask.
func (e exceptionView) subtask() string {
	if e.OperatorUID == "" {
		return "the job"
	}
	return fmt.Sprintf("%s/%d", e.OperatorUID, e.SubtaskIndex)
}

func (e exceptionView) node() string { return view.NodeText(e.NodeName, e.NodeID) }

func (a *Commands) writeExceptions(w io.Writer, v descriptionView, list []exceptionView) error {
	t := render.Table{Header: []string{"EXCEPTION AT", "CLASS", "SUBTASK", "NODE", "PROCESS", "ATTEMPT", "WHAT"}, Spare: []string{"PROCESS", "NODE", "ATTEMPT"}}
	for _, e := range list[:min(len(list), exceptionsShown)] {
		t.Add(render.Time(e.TimeMs), e.Class, e.subtask(), e.node(), v.process(e.ProcessID), v.attempt(e.OperatorUID, e.SubtaskIndex, e.Attempt), e.Error.Line())
	}
	if err := a.Table(w, t); err != nil {
		return err
	}
	if n := len(list) - exceptionsShown; n > 0 {
		_, err := fmt.Fprintf(w, "%d older; --exceptions shows all, with stacks\n", n)
		return err
	}
	if slices.ContainsFunc(list, func(e exceptionView) bool { return e.Stack != "" }) {
		_, err := fmt.Fprintln(w, "--exceptions shows the stacks")
		return err
	}
	return nil
}

// writeStacks prints everything that is known of each exception.
func (a *Commands) writeStacks(w io.Writer, v descriptionView) error {
	if len(v.Exceptions) == 0 {
		_, err := fmt.Fprintln(w, "no attempt of the job has failed or was lost")
		return err
	}
	for i, e := range v.Exceptions {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s  %s  %s  node %s  process %s  attempt %s\n", a.Style.Bold(render.Time(e.TimeMs)), a.Style.Word(e.Class), e.subtask(),
			e.node(), v.process(e.ProcessID), v.attempt(e.OperatorUID, e.SubtaskIndex, e.Attempt))
		for line := range strings.Lines(strings.TrimSpace(e.Error.String())) {
			fmt.Fprintf(w, "  %s\n", strings.TrimRight(line, "\n"))
		}
		for _, k := range view.SortedKeys(e.Error.Metadata) {
			fmt.Fprintf(w, "  %s: %s\n", k, e.Error.Metadata[k])
		}
		for line := range strings.Lines(strings.TrimSpace(e.Stack)) {
			fmt.Fprintf(w, "    %s\n", a.Style.Dim(strings.TrimRight(line, "\n")))
		}
	}
	return nil
}
