package run

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// clusterLines is the maximum number of log lines that the nodes return.
const clusterLines = 1000

func readLogs(ctx context.Context, c *connect.Cluster, job string) (*holdfastv1.ReadLogsResponse, error) {
	return jobs.AskAll(ctx, c, 0, func(ctx context.Context, js holdfastv1.JobServiceClient) (*holdfastv1.ReadLogsResponse, error) {
		return js.ReadLogs(ctx, &holdfastv1.ReadLogsRequest{Job: job, Limit: clusterLines})
	})
}

// clusterLogs prints the lines that the job's programs have sent to the nodes.
func (a *Commands) clusterLogs(ctx context.Context, job string, f logsFlags) error {
	c, _, err := a.Open()
	if err != nil {
		return err
	}
	defer c.Close()
	r, err := readLogs(ctx, c, job)
	if err != nil {
		return err
	}
	if len(r.SilentNodes) > 0 {
		a.Note("the lines on these nodes are missing, because they did not answer: %s", strings.Join(r.SilentNodes, ", "))
	}
	skipped := 0
	if f.tail >= 0 {
		skipped = max(len(r.Lines)-f.tail, 0)
	}
	return a.Print(map[string]any{"lines": append([]*holdfastv1.LogLine{}, r.Lines[skipped:]...)}, func(w io.Writer) error {
		printNew(w, r.Lines[:skipped], r.Lines)
		for f.follow && jobs.Pause(ctx, time.Second) == nil {
			next, err := readLogs(ctx, c, job)
			if ctx.Err() != nil {
				break
			} else if err != nil {
				return err
			}
			printNew(w, r.Lines, next.Lines)
			r = next
		}
		return nil
	})
}

// printNew prints the lines that are not in the list `known`. Timestamps cannot identify new lines, because the lines of different
// processes arrive with different delays.
func printNew(w io.Writer, known, lines []*holdfastv1.LogLine) {
	seen := map[string]int{}
	for _, l := range known {
		seen[lineText(l)]++
	}
	for _, l := range lines {
		if text := lineText(l); seen[text] > 0 {
			seen[text]--
		} else {
			fmt.Fprintln(w, text)
		}
	}
}

// lineText formats a log entry. Continuation lines are indented, so that they cannot be mistaken for entries.
func lineText(l *holdfastv1.LogLine) string {
	parts := strings.Split(strings.TrimRight(l.Text, "\n"), "\n")
	for i, part := range parts {
		parts[i] = render.Printable(strings.ReplaceAll(part, "\t", "  "))
	}
	return fmt.Sprintf("%s %-5s %s %s", render.Time(l.TimeMs), l.Level, render.Printable(jobview.NameOf(l.Process)), strings.Join(parts, "\n    "))
}
