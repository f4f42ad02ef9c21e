package holdfast_test

import (
	"context"
	"errors"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
)

// lateKinds fails on some records once it has done everything.
type lateKinds struct{ kinds }

func (k *lateKinds) Map(v visit) (string, error) {
	key, err := k.kinds.Map(v)
	if err == nil && fails(v.offset) {
		err = errors.New("late")
	}
	return key, err
}

// Of a record that is skipped nothing is left in a state of any kind, read or not, whatever the host has of it by then.
func TestRecordErrors_EveryKindOfStateIsUndone(t *testing.T) {
	t.Setenv("HOLDFAST_EXECUTION_RECORD_ERRORS_TOLERABLE_SHARE", "1")
	c := newChaos(t, 5, faketest.Faults{Lose: 0.005, LoseAnswer: 0.005, HoldAck: 0.4, Abort: 0.1, Reassign: 0.004})
	finishChaos(t, c, time.Minute, func(ctx context.Context, c *faketest.Cluster, out *syncBuffer) error {
		return kindsJobOf(ctx, c, out, &lateKinds{}, holdfast.Skip())
	}, func(t *testing.T, what string, v faketest.Version) {
		t.Helper()
		compareKindsWithout(t, what, v, fails)
	})
}
