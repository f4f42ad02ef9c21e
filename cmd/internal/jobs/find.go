package jobs

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// leastBeginning is the minimum length of an id prefix that identifies a job.
const leastBeginning = 4

// Meant returns the id of the job whose id starts with the given word. If no job or several jobs match, it returns "", and the
// error may suggest a similar name.
func Meant(ctx context.Context, c *connect.Cluster, word string) (id string, err error) {
	list, err := List(ctx, c)
	if err != nil {
		return "", err
	}
	return meant(word, list)
}

func meant(word string, list []*holdfastv1.JobSummary) (id string, err error) {
	var fit []string
	for _, j := range list {
		if j.GetName() == word {
			return j.GetJobId(), nil // the job started only after the command's first lookup
		}
		if len(word) >= leastBeginning && strings.HasPrefix(j.GetJobId(), word) {
			fit = append(fit, j.GetJobId())
		}
	}
	switch near := nearest(word, list); {
	case len(fit) == 1:
		return fit[0], nil
	case len(fit) > 1:
		return "", notFound("the ids of %d jobs begin with %s: give more of it", len(fit), word)
	case near != "":
		return "", notFound("no job %q; did you mean `%s`?", word, near)
	}
	return "", nil
}

func notFound(format string, args ...any) error {
	return &exit.Error{Code: exit.NotFound, Reason: "JOB_NOT_FOUND", Message: fmt.Sprintf(format, args...)}
}

// nearest returns the job name that the user may have meant, or "" if none is similar.
func nearest(word string, list []*holdfastv1.JobSummary) string {
	word = strings.ToLower(word)
	best, least := "", max(2, len(word)/3)+1
	for _, j := range list {
		name := strings.ToLower(j.GetName())
		d := distance(word, name)
		if len(word) >= 3 && strings.HasPrefix(name, word) {
			d = 1
		}
		if d < least && d < len(word) {
			best, least = j.GetName(), d
		}
	}
	return best
}

// `distance` returns the number of letters that must be changed, inserted or deleted to turn `a` into `b`.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			d := diagonal
			if a[i] != b[j] {
				d = 1 + min(diagonal, row[j], row[j+1])
			}
			diagonal, row[j+1] = row[j+1], d
		}
	}
	return row[len(b)]
}

// Restarts returns the number of restarts that followed a failed or lost attempt. It leaves out the restarts that the job's
// exceptions attribute to a stop by the user.
func Restarts(d *holdfastv1.JobDescription) uint64 {
	n := d.GetSummary().GetRestarts()
	for _, e := range d.GetExceptions() {
		for _, s := range d.GetSubtasks() {
			same := s.GetOperatorUid() == e.GetOperatorUid() && s.GetIndex() == e.GetSubtaskIndex()
			if same && e.GetAttempt() < s.GetAttempt() && e.GetError().GetMetadata()["stopped"] != "" && n > 0 {
				n--
			}
		}
	}
	return n
}

// Waits reports whether a job has work to do but no process to do it.
func Waits(d *holdfastv1.JobDescription) bool {
	switch d.GetSummary().GetStatus() {
	case holdfastv1.JobStatus_JOB_STATUS_CREATED, holdfastv1.JobStatus_JOB_STATUS_RESTARTING:
	default:
		return false
	}
	if d.GetWaitsFor() != "" {
		return true
	}
	idle := 0
	for _, s := range d.GetSubtasks() {
		switch s.GetStatus() {
		case holdfastv1.SubtaskStatus_SUBTASK_STATUS_WAITING, holdfastv1.SubtaskStatus_SUBTASK_STATUS_FAILED:
			idle++
		}
	}
	return idle > int(d.GetStandbySlots())
}
