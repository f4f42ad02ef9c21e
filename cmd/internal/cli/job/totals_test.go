package job

import (
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDroppedRecords_AreInTheListAndAtTheTopOfTheDescription(t *testing.T) {
	v := viewDescription(&holdfastv1.JobDescription{
		Summary: &holdfastv1.JobSummary{Name: "shop", JobId: "1", Status: holdfastv1.JobStatus_JOB_STATUS_RUNNING, Late: 12, DeadLettered: 1},
		Totals: []*holdfastv1.OperatorTotals{
			{OperatorUid: "orders", RecordsIn: 100, RecordsOut: 99, DeadLettered: 1, Notices: []*holdfastv1.Notice{{Kind: "failed", Text: "offset 7:\nno JSON"}}},
			{OperatorUid: "minutes", RecordsIn: 99, RecordsOut: 5, Late: 12, Revised: 2},
		},
	})
	var b strings.Builder
	a := &Commands{&core.App{Stdout: &b}}
	require.NoError(t, a.writeDescription(&b, v))
	require.NoError(t, a.writeJobs(&b, []listedJob{{Job: v.Job}}, listFlags{}))
	text := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"status RUNNING dropped 13 records: 1 dead-lettered at orders; 12 late at minutes notice orders: offset 7: no JSON created",
		"REVISED orders 100 99 0 0 1 0 minutes 99 5 12 0 0 2",
		"shop has dropped 13 records (12 late, 1 dead-lettered)",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, b.String())
		}
	}
}
