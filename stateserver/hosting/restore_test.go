package hosting

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// refusedFor restores until a time has passed; before it the storage refuses this node.
func refusedFor(t *testing.T, sub *subject, kind error, d time.Duration) (took time.Duration, err error) {
	t.Helper()
	began := time.Now()
	_, err = retryRestore(t.Context(), slog.New(slog.DiscardHandler), sub, began, func() (int, error) {
		if time.Since(began) < d {
			return 0, &storage.Error{Op: "read", URL: "s3://b/f", Kind: kind, Err: errors.New("refused")}
		}
		return 1, nil
	})
	return time.Since(began), err
}

// What this node is refused for a while suspends no job: credentials that are renewed, a
// clock that is set, a mount that comes.
func TestRestore_RefusedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, kind := range []error{storage.ErrAccessDenied, storage.ErrNotFound, storage.ErrRejected} {
			if took, err := refusedFor(t, &subject{}, kind, 2*time.Minute); err != nil || took > 3*time.Minute {
				t.Errorf("%v for two minutes: %v after %s", kind, err, took)
			}
		}
		// What does not pass is for somebody to look at.
		took, err := refusedFor(t, &subject{}, storage.ErrAccessDenied, time.Hour)
		var r errRestore
		if !errors.As(err, &r) || r.e.Reason != holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED || took < 4*time.Minute || took > 7*time.Minute {
			t.Errorf("for an hour: %v after %s", err, took)
		}
	})
}

func TestRestore_DisposableStateIsGivenUpSoonOnlyIfItIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sub := &subject{isDisposable: func(*holdfastv1.JobSpec) bool { return true }}
		if _, err := refusedFor(t, sub, storage.ErrNotFound, time.Minute); !errors.As(err, &errRestore{}) {
			t.Errorf("a file that is missing for a minute gives %v, want a failed restore", err)
		}
		if _, err := refusedFor(t, sub, storage.ErrAccessDenied, time.Minute); err != nil {
			t.Errorf("a file that is denied for a minute gives %v, want that the restore waits", err)
		}
	})
}

// Where another node sees the snapshot the attempt goes there.
func TestRestore_Elsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		sub := &subject{seenBy: func(context.Context, *subject) string {
			asked++
			if asked < 2 {
				return ""
			}
			return "n2:7070"
		}}
		took, err := refusedFor(t, sub, storage.ErrNotFound, time.Hour)
		var to Elsewhere
		if !errors.As(err, &to) || to.Address != "n2:7070" || took > time.Minute || FailureOf(err) == nil {
			t.Errorf("%v after %s", err, took)
		}
		// A storage that is away is away for all.
		if _, err := refusedFor(t, &subject{seenBy: func(context.Context, *subject) string { t.Error("another node is asked"); return "" }}, storage.ErrUnavailable, time.Minute); err != nil {
			t.Error(err)
		}
	})
}
