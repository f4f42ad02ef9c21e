package sqljob

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Rule Q177.
func TestDistrust_DiscardsOnlyWhatADatabaseStillHas(t *testing.T) {
	damaged := &holdfastv1.JobDescription{
		Summary: &holdfastv1.JobSummary{Status: holdfastv1.JobStatus_JOB_STATUS_SUSPENDED},
		Reason:  &holdfastv1.Error{Reason: holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED},
	}
	for query, isRebuilt := range map[string]bool{"SELECT k, count(*) FROM t GROUP BY 1": true, "SELECT k, count(*) FROM e JOIN t USING (k) GROUP BY 1": false} {
		for _, rules := range []uint32{0, bind.InliningRules} {
			first := planView(t, query)
			if got := first.damageOf(damaged).IsSet(); got != isRebuilt || first.distrust() != "" {
				t.Errorf("%s is rebuilt after damage: %t, want %t; and without a function it has the doubt %q", query, got, isRebuilt, first.distrust())
			}
			first.operators(readsDatabase)[0].GetSource().Assumptions = &planv1.Assumptions{
				Uses: []*planv1.Use{{Kind: planv1.UseKind_USE_KIND_READER}}, InliningRules: rules,
			}
			grafted := &stored{plan: plan.Graft(plan.NoViews(viewRequest("").Database, true), plan.Addition{Plan: first.plan, Build: &planv1.Build{}})}
			want := isRebuilt && rules == 0
			if whole, alone := first.distrust() != "", grafted.builds()[0].isDistrusted(); whole != want || alone != want {
				t.Errorf("%s with the rules %d is distrusted as a script: %t, and as a build: %t; want %t", query, rules, whole, alone, want)
			}
		}
	}
}
