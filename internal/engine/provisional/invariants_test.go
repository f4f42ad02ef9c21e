package provisional

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/stamp"
)

func TestInvariants_FindViolations(t *testing.T) {
	t.Setenv(invariantsVariable, "1")
	c, origin := newInvariants(&chain.Operator{}), stamp.Origin{1}
	withdrawal := chain.Withdrawal{Stamp: stamp.Stamp{Origin: origin}}
	require.NoError(t, c.checkResult(origin, &stamp.Stamp{Version: 5}))
	require.NoError(t, c.checkWithdrawal(withdrawal))
	if c.checkResult(origin, &stamp.Stamp{Version: 5}) == nil {
		t.Error("a version may stay the same")
	}
	require.NoError(t, c.checkResult(origin, nil))
	if c.checkWithdrawal(withdrawal) == nil {
		t.Error("a final result may be withdrawn")
	}
	if c.checkResult(origin, &stamp.Stamp{Version: 6}) == nil {
		t.Error("a final result may be replaced")
	}
}
