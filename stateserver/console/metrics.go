package console

import (
	"cmp"
	"math"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

func metricsPage(j *job, p *page) error {
	p.add(j.functionTable(j.GetSubtasks()).card())
	answer, err := ask(j.visit, j.jobs.ListMetrics, &holdfastv1.ListMetricsRequest{Job: j.id()})
	if err != nil {
		return err
	}
	p.saySilent(answer.GetSilentNodes())
	if answer.GetTruncated() {
		p.say(warn, "Some metrics are left out, because the job has more than the limit allows.")
	}
	numbers := newTable("Counters and gauges", "The job's functions have no counters or gauges.", "*Metric", "Function", "Type", "#Sum", "#Lowest subtask", "#Highest subtask")
	histograms := newTable("Histograms", "", "*Metric", "Function", "#Count", "#Min", "#Median", "#p95", "#p99", "#Max")
	for _, m := range answer.GetMetrics() {
		total := m.GetTotal()
		name, owner := code(strings.TrimPrefix(total.GetGroup()+"."+total.GetName(), ".")), j.functionLink(total.GetOperatorUid(), total.GetFunction())
		switch v := total.GetValue().(type) {
		case *holdfastv1.Metric_Counter:
			numbers.add(name, owner, text("counter"), number(v.Counter), measured(m.Min), measured(m.Max))
		case *holdfastv1.Metric_Gauge:
			numbers.add(name, owner, text("gauge"), measured(v.Gauge), measured(m.Min), measured(m.Max))
		case *holdfastv1.Metric_Histogram:
			histograms.add(name, owner, number(m.Count), measured(m.Min), measured(m.P50), measured(m.P95), measured(m.P99), measured(m.Max))
		}
	}
	p.add(block{Title: numbers.Name, Table: numbers, Note: "Metrics start from zero when their subtask restarts."})
	if len(histograms.Rows) > 0 {
		p.add(block{Title: histograms.Name, Table: histograms, Note: "Quantiles are estimated from the buckets."})
	}
	return nil
}

// `measured` formats a user's metric value with at least four significant digits.
func measured(n float64) cell {
	if size := math.Abs(n); size >= 1000 && size < 1e18 {
		return number(int64(math.Round(n)))
	}
	return textf("%.4g", n)
}

func (j *job) functionLink(uid, function string) cell {
	c := j.operatorLink(uid)
	c.Text = plain(cmp.Or(function, uid))
	return c
}

func (j *job) functionTable(subtasks []*holdfastv1.SubtaskDescription) *table {
	t := newTable("Time in each function", "No subtask reports the time of its functions.", "*Function", "Share of the time", "#In subtask")
	for _, f := range jobview.Functions(subtasks) {
		if busy := jobview.Percent(f.MsPerSecond); busy > 0 || !j.isHelper(f.Name) {
			t.add(j.functionLink(f.OperatorUID, f.Name), cell{Text: percent(busy), Load: &load{Busy: busy}}, number(f.Subtask))
		}
	}
	return t
}

// saySilent adds a notice that lists the nodes that did not contribute to a response.
func (p *page) saySilent(nodes []string) {
	if len(nodes) > 0 {
		p.say(warn, "This page may be incomplete, because these nodes did not answer: "+plain(strings.Join(nodes, ", ")))
	}
}
