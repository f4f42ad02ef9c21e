package pgcheck

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcatalog"
)

// railsStyle is the IntervalStyle that Rails sets in each session. A view keeps the style of the session that adopts it.
const railsStyle = "iso_8601"

// inRails is a database as a session of Rails sees it.
type inRails struct{ *adopted }

// Info implements [catalog.Database].
func (r inRails) Info() catalog.Info {
	info := r.adopted.Info()
	info.Session = proto.CloneOf(info.Session)
	info.Session.IntervalStyle = railsStyle
	info.Settings = maps.Clone(info.Settings)
	info.Settings["IntervalStyle"] = railsStyle
	return info
}

// warnOfRails says if an incremental view would have another mode after a migration of Rails has adopted it.
func (a *adopted) warnOfRails(ctx context.Context, m pgcatalog.MaterializedView, v *View) error {
	own := a.Info().Session.GetIntervalStyle()
	if v.Mode != bind.Incremental || own == railsStyle {
		return nil
	}
	_, err := a.planIn(ctx, inRails{a}, m, bind.Incremental)
	if !errors.As(err, new(*refusal.Error)) {
		return err
	}
	a.report.Warnings = append(a.report.Warnings, fmt.Sprintf("%s.%s turns an interval into text, so it is recomputed if a session with the "+
		"IntervalStyle %s adopts it, as those of Rails have; to avoid that, first run: SET LOCAL IntervalStyle = %s", v.Schema, v.Name, railsStyle, own))
	return nil
}
