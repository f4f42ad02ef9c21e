package access_test

import (
	"testing"

	"google.golang.org/grpc/codes"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/access"
)

func TestRights_TypedQueryNeedsReadStateForItsJob(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1)
	r.MustSubmit(counter("orders"))
	r.allow(grant("reader", access.ReadState, "orders"), grant("other", access.ReadState, "payments"), grant("looker", access.Look, "*"))
	ask := func(name string) error {
		u := r.byCertificate(name)
		_, err := simplev1.NewQueryServiceClient(u.conn).Query(u.context(t), &simplev1.QueryRequest{Job: "orders", OperatorUid: "none"})
		return err
	}
	wantStatus(t, ask("reader"), codes.NotFound, "no operator")
	wantStatus(t, ask("other"), codes.PermissionDenied, "read-state")
	wantStatus(t, ask("looker"), codes.PermissionDenied, "read-state")
}
