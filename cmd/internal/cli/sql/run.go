package sql

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/shell"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// submitLimit is how long a node may take for a script. Planning reads catalogs and files, and DROP waits for the database.
const submitLimit = 2 * time.Minute

// outcome is the JSON form of the answer to a script.
type outcome struct {
	Name        string   `json:"name"`
	JobID       string   `json:"job_id,omitempty"`
	Joined      bool     `json:"joined,omitempty"`
	Explanation string   `json:"explanation,omitempty"`
	Dropped     []string `json:"dropped,omitempty"`
}

// run submits a script, and follows its job if the job ends by itself or needs this command.
func (c *command) run(ctx context.Context, r *holdfastv1.SubmitSqlRequest) error {
	cluster, _, err := c.Open()
	if err != nil {
		return err
	}
	defer cluster.Close()
	answer, refusal, err := trySubmit(ctx, cluster, r)
	if err != nil {
		err = c.refuseOr(refusal, err)
		c.leavesNothing = c.leavesNothing && exit.CodeOf(err) == exit.Refused // after other errors the job may exist
		return err
	}
	removed := (c.remove || len(answer.GetDropped()) > 0) && len(answer.GetWarnings()) == 0 && c.local && !hasJob(ctx, cluster)
	c.leavesNothing = removed || c.leavesNothing && answer.GetJobId() == ""
	c.printWarnings(answer)
	f := &follower{command: c, cluster: cluster, answer: answer}
	if answer.GetOutputUid() != "" {
		return f.printRows(ctx)
	}
	if err := c.printOutcome(answer); err != nil {
		return err
	}
	if answer.GetJobId() == "" || !answer.GetBounded() && !c.local {
		return nil
	}
	err = f.follow(ctx)
	if err != nil && c.local {
		f.sayWhatStays()
	}
	return err
}

// hasJob reports whether a cluster may have a job that runs or can be continued.
func hasJob(ctx context.Context, cluster *connect.Cluster) bool {
	all, err := jobs.List(ctx, cluster)
	return err != nil || slices.ContainsFunc(all, func(s *holdfastv1.JobSummary) bool { return !jobs.Ended(s.GetStatus()) || s.GetResults() != nil })
}

// trySubmit also returns the message of a refusal, which may have several lines.
func trySubmit(ctx context.Context, cluster *connect.Cluster, r *holdfastv1.SubmitSqlRequest) (answer *holdfastv1.SubmitSqlResponse, refusal string, _ error) {
	var last error
	err := cluster.DoWithin(ctx, submitLimit, func(ctx context.Context, conn grpc.ClientConnInterface) error {
		answer, last = holdfastv1.NewJobServiceClient(conn).SubmitSql(ctx, r)
		return last
	})
	if last != nil && exit.Reason(last) == "INVALID_JOB_SPEC" {
		refusal = status.Convert(last).Message()
	}
	return answer, refusal, err
}

func (c *command) refuseOr(refusal string, err error) error {
	if refusal != "" {
		return c.refuse(refusal)
	}
	return err
}

// refuse prints a message whose lines show a place in the script, and returns an error without a text.
func (c *command) refuse(message string) error {
	fmt.Fprintln(c.Stderr, "holdfast: "+printableLines(message))
	return &exit.Error{Code: exit.Refused}
}

func printableLines(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return lists.Join(lines, "\n", func(line string) string { return render.Printable(strings.ReplaceAll(line, "\t", " ")) })
}

func (c *command) printWarnings(answer *holdfastv1.SubmitSqlResponse) {
	for _, warning := range answer.GetWarnings() {
		c.Note("warning: %s", render.Printable(warning))
	}
}

func (c *command) printOutcome(answer *holdfastv1.SubmitSqlResponse) error {
	shown := outcome{answer.GetName(), answer.GetJobId(), answer.GetJoined(), answer.GetExplanation(), answer.GetDropped()}
	return c.Print(shown, func(w io.Writer) error { return c.writeOutcome(w, answer) })
}

func (c *command) writeOutcome(w io.Writer, answer *holdfastv1.SubmitSqlResponse) error {
	text := "submitted the job " + answer.GetName()
	switch {
	case answer.GetExplanation() != "":
		text = answer.GetExplanation()
	case c.remove:
		text = "removed the job " + answer.GetName()
	case answer.GetJobId() == "":
		text = "dropped " + cmp.Or(strings.Join(answer.GetDropped(), ", "), "nothing")
	case answer.GetBounded():
	case c.local:
		_, console := c.private.URLs(c.private.Nodes()[0])
		text = fmt.Sprintf("the job %s runs at %s until you interrupt this command; its console is %s", answer.GetName(), c.private.Addresses()[0], console)
	case answer.GetJoined():
		text = fmt.Sprintf("the job %s continues with its plan and its state", answer.GetName())
	default:
		text += fmt.Sprintf("; `holdfast describe %s` shows its progress", shell.Word(answer.GetName()))
	}
	_, err := fmt.Fprintln(w, printableLines(text))
	return err
}
