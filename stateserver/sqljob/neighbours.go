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

// takeConfirmation reports whether a request has the value `ready` for a setting. It returns the request without that setting, which
// belongs to one submission.
func takeConfirmation(r *holdfastv1.SubmitSqlRequest, setting string) (_ *holdfastv1.SubmitSqlRequest, confirms bool) {
	given, isSet := r.GetSettings()[setting]
	if !isSet {
		given, _ = bind.Setting(r.GetText(), setting)
		return r, given == "ready"
	}
	r = proto.CloneOf(r)
	delete(r.Settings, setting)
	return r, given == "ready"
}

// spareNeighbours refuses a script whose new tables or columns would stop a subscriber or a dump. It never refuses a restart or a repair.
func (x *submission) spareNeighbours(ctx context.Context, registry *postgres.Registry, next *stored, gate *planv1.Operator) error {
	restarts := x.before != nil && x.before.script.GetDigest() == next.script.GetDigest() && !x.request.GetRebuild()
	if x.unasked || restarts {
		return nil
	}
	if !x.confirms {
		switch obstacle, err := registry.StoppedSubscriber(ctx, gate.GetGate(), next.bounded()); {
		case err != nil:
			return err
		case obstacle != "":
			return fmt.Errorf("%s; keep them out of the publication, or create them on the subscribers and confirm that with --set %s=ready", obstacle, postgres.Confirmation)
		}
	}
	if x.confirmsDumps {
		return nil
	}
	role, err := registry.StoppedDumper(ctx, gate.GetGate())
	if role == "" {
		return err
	}
	return fmt.Errorf("the role %s could no longer dump the database, and the new views may have rows that it must not read; run "+
		"ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO %[1]s as the job's user, or accept that with --set %s=ready", role, postgres.DumpsConfirmation)
}
