package sqljob

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// takeConfirmation reports whether a request confirms that the subscribers are ready. It returns the request without that setting, which
// belongs to one submission.
func takeConfirmation(r *holdfastv1.SubmitSqlRequest) (_ *holdfastv1.SubmitSqlRequest, confirms bool) {
	given, isSet := r.GetSettings()[postgres.Confirmation]
	if !isSet {
		given, _ = bind.Setting(r.GetText(), postgres.Confirmation)
		return r, given == "ready"
	}
	r = proto.CloneOf(r)
	delete(r.Settings, postgres.Confirmation)
	return r, given == "ready"
}

// spareSubscribers refuses a script whose new tables or columns would stop a subscriber. It never refuses a restart or a repair.
func (x *submission) spareSubscribers(ctx context.Context, registry *postgres.Registry, next *stored, gate *planv1.Operator) error {
	restarts := x.before != nil && x.before.script.GetDigest() == next.script.GetDigest() && !x.request.GetRebuild()
	if x.confirms || x.unasked || restarts {
		return nil
	}
	obstacle, err := registry.StoppedSubscriber(ctx, gate.GetGate(), next.bounded())
	if obstacle == "" {
		return err
	}
	return fmt.Errorf("%s; keep them out of the publication, or create them on the subscribers and confirm that with --set %s=ready", obstacle, postgres.Confirmation)
}
