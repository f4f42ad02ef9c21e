package backup

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// restartingJobs refuses the first savepoint.
type restartingJobs struct{ tries int }

func (j *restartingJobs) TriggerSavepoint(context.Context, *holdfastv1.TriggerSavepointRequest) (*holdfastv1.TriggerSavepointResponse, error) {
	j.tries++
	if j.tries == 1 {
		return nil, errors.New("the job is restarting")
	}
	return &holdfastv1.TriggerSavepointResponse{}, nil
}

func (*restartingJobs) GetOperation(context.Context, *holdfastv1.GetOperationRequest) (*holdfastv1.GetOperationResponse, error) {
	return &holdfastv1.GetOperationResponse{Checkpoint: &holdfastv1.Checkpoint{SavepointPath: "there"}}, nil
}

func TestSavepoint_IsTriedAgainUnlessTheNextBackupIsNear(t *testing.T) {
	for interval, want := range map[time.Duration]string{24 * time.Hour: "there", time.Second: ""} {
		s := New(nil, Config{Settings: config.Backup{Interval: interval}, Jobs: &restartingJobs{}})
		path, err := s.savepointWithRetries(t.Context(), "orders", "file:///backups")
		if path != want || (err == nil) != (want != "") {
			t.Errorf("with an interval of %s the savepoint is %q (%v), want %q", interval, path, err, want)
		}
	}
}
