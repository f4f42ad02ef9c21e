package pgsource

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
)

// viewNames returns the sorted names of the inlined views. The result is never nil, so its JSON is an array.
func (c *sqlRules) viewNames() []string {
	return append([]string{}, slices.Sorted(maps.Keys(c.views))...)
}

// checkViews refuses a view that is no longer what the plan has inlined (P15). The session must not be in a transaction.
func (c *sqlRules) checkViews(ctx context.Context, db *session) error {
	for _, name := range c.viewNames() {
		switch now, err := readView(ctx, db, name); {
		case hasCode(err, lockNotAvailable):
			return waiting(fmt.Sprintf("the view %s or one of its tables is locked", name))
		case err != nil:
			return err
		case !now.Found:
			return absentTable{needsUser("%s has no view %s; create it, or change the query and submit it with --rebuild", c.database.Place(), name)}
		case catalog.ViewDigest(now.Definition) != c.views[name]:
			return needsUser("the definition of the view %s has changed; submit the query again with `holdfast sql --rebuild`, "+
				"or restore that definition and resume the job", name)
		}
	}
	return nil
}

const lockNotAvailable = "55P03"

// inlinedView is what has the name of a view now. Definition is empty if that is another kind of relation.
type inlinedView struct {
	Found      bool
	Definition string
}

const viewQuery = `SELECT to_regclass($1) IS NOT NULL AS found,
	(SELECT rtrim(pg_get_viewdef(oid), ';') FROM pg_class WHERE oid = to_regclass($1) AND relkind = 'v') AS definition`

// readView prints a view with the same settings as the planner's catalog.
func readView(ctx context.Context, db *session, name string) (v inlinedView, _ error) {
	if err := db.exec(ctx, "BEGIN READ ONLY; "+givingWay+"SET LOCAL search_path = ''; SET LOCAL standard_conforming_strings = on"); err != nil {
		return v, err
	}
	if err := db.get(ctx, &v, viewQuery, name); err != nil {
		return v, err
	}
	return v, db.commit(ctx)
}
