package job

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/engine/probe"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

type metricView struct {
	OperatorUID string `json:"operator_uid"`
	Function    string `json:"function"`
	Group       string `json:"group,omitempty"`
	Name        string `json:"name"`
	Kind        string `json:"kind"`
	Subtasks    uint32 `json:"subtasks"`
	// Value is the sum over the subtasks. For a histogram it is the number of values.
	Value any     `json:"value"`
	Min   float64 `json:"min"`
	Max   float64 `json:"max"`
	// The remaining fields are set only for a histogram.
	Sum *float64 `json:"sum,omitempty"`
	P50 *float64 `json:"p50,omitempty"`
	P95 *float64 `json:"p95,omitempty"`
	P99 *float64 `json:"p99,omitempty"`
}

func viewMetric(m *holdfastv1.JobMetric) metricView {
	t := m.GetTotal()
	v := metricView{
		OperatorUID: t.GetOperatorUid(), Function: cmp.Or(t.GetFunction(), t.GetOperatorUid()), Group: t.GetGroup(), Name: t.GetName(),
		Subtasks: m.Subtasks, Min: m.Min, Max: m.Max,
	}
	switch value := t.GetValue().(type) {
	case *holdfastv1.Metric_Counter:
		v.Kind, v.Value = "counter", value.Counter
	case *holdfastv1.Metric_Gauge:
		v.Kind, v.Value = "gauge", value.Gauge
	case *holdfastv1.Metric_Histogram:
		v.Kind, v.Value, v.Sum, v.P50, v.P95, v.P99 = "histogram", m.Count, &value.Histogram.Sum, &m.P50, &m.P95, &m.P99
	}
	return v
}

func metricTable(metrics []metricView) render.Table {
	t := render.Table{Header: []string{"FUNCTION", "METRIC", "KIND", "VALUE", "DISTRIBUTION"}}
	for _, m := range metrics {
		distribution := "-"
		if m.Sum != nil {
			distribution = fmt.Sprintf("min %.4g, p50 %.4g, p95 %.4g, p99 %.4g, max %.4g", m.Min, *m.P50, *m.P95, *m.P99, m.Max)
		} else if m.Subtasks > 1 {
			distribution = fmt.Sprintf("%.10g to %.10g in %d subtasks", m.Min, m.Max, m.Subtasks)
		}
		t.Add(render.Printable(m.Function), render.Printable(strings.TrimPrefix(m.Group+"."+m.Name, ".")), m.Kind, m.Value, distribution)
	}
	return t
}

// Metrics returns `holdfast metrics`.
func (a *Commands) Metrics() *cobra.Command {
	cmd := &cobra.Command{
		Use: "metrics JOB", GroupID: core.GroupJobs, Short: "Show the counters, gauges and histograms of a job's functions", Args: core.Exactly("JOB"),
		Long: `Values are added up over the running subtasks, and start from zero when a subtask restarts.
The value of a histogram is the number of its values; its quantiles are estimates.`,
		Example:           "  holdfast metrics shop",
		ValidArgsFunction: a.CompleteJobs(core.NotEnded, nil),
	}
	cmd.RunE = a.DoJob(func(ctx context.Context, args []string) error {
		var r *holdfastv1.ListMetricsResponse
		if err := a.WithCluster("asking for the metrics", func(c *connect.Cluster) (err error) {
			r, err = jobs.AskAll(ctx, c, 0, func(ctx context.Context, js holdfastv1.JobServiceClient) (*holdfastv1.ListMetricsResponse, error) {
				return js.ListMetrics(ctx, &holdfastv1.ListMetricsRequest{Job: args[0]})
			})
			return err
		}); err != nil {
			return err
		}
		if r.Truncated {
			a.Note(probe.TooManyMetrics)
		}
		if len(r.SilentNodes) > 0 {
			a.Note("the subtasks on these nodes are missing, because they did not answer: %s", strings.Join(r.SilentNodes, ", "))
		}
		metrics := []metricView{}
		for _, m := range r.Metrics {
			metrics = append(metrics, viewMetric(m))
		}
		return a.Print(map[string]any{"metrics": metrics, "truncated": r.Truncated}, func(w io.Writer) error { return a.Table(w, metricTable(metrics)) })
	})
	return cmd
}
