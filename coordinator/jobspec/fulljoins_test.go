package jobspec

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestFullJoin_NeedsVersion12AndItsOwnState(t *testing.T) {
	join := func(full bool) *holdfastv1.Operator {
		o := step("join", 1, input("a", hash), input("b", hash))
		o.Definition = &holdfastv1.OperatorDefinition{Kind: holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN, LeftOuter: true, RightOuter: full}
		return o
	}
	if e := CheckDefinition(join(false), join(true)); !strings.Contains(e.GetMessage(), "is now a full outer join") {
		t.Errorf("a left join becomes a full one with the error %v, want a refusal", e)
	}
}
