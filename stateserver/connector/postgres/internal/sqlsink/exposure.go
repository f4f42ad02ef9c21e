package sqlsink

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgsession"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// A job stores no value in one of Holdfast's tables if a role could read it there, and nowhere else (rule K34).

// valuesOf describes the values of a job whose sources have the given properties. VALUES have none.
func valuesOf(database Database, sources []map[string]string) pgsession.Values {
	isOutside := func(properties map[string]string) bool { return len(properties) > 0 && !database.IsAt(properties) }
	return pgsession.Values{AreFromOutside: slices.ContainsFunc(sources, isOutside)}
}

// Exposure says why the job's status must not quote values, or returns "".
func (r *Registry) Exposure(ctx context.Context) (string, error) {
	relations := []string{pgsession.Owners.Name}
	if r.db.IsInstalled {
		relations = append(relations, pgsession.Reports.Name)
	} else if isOpen, err := r.db.Holds(ctx, hidesNoErrors, statusView); isOpen || err != nil {
		relations = append(relations, statusView)
	}
	for _, name := range relations {
		if exposure, err := r.db.Exposure(ctx, name, valuesOf(r.database, r.owner.Sources)); exposure != "" || err != nil {
			return exposure, err
		}
	}
	return "", nil
}

// hidesNoErrors is the condition that the view $1 is that of a release up to 0.6.0, which shows all errors to all its readers.
const hidesNoErrors = "(SELECT reloptions IS NULL FROM pg_class WHERE oid = to_regclass($1))"

func (t *target) values() pgsession.Values {
	return valuesOf(t.database, lists.Map(t.Operators, func(o *holdfastv1.Operator) map[string]string { return o.GetSource().GetProperties() }))
}

// withholdValues takes the values out of the holds and problems of the builds, if they would be exposed.
func (c *buildCommit) withholdValues(ctx context.Context) error {
	var quoting []*string
	for _, b := range c.builds {
		for _, encoded := range []*string{&b.next.Hold, &b.next.Problem} {
			if why := cause.Decode(*encoded, cause.Waiting); (why.Fails() || why.Kind == cause.Unanswered) && why.Withheld("") != why {
				quoting = append(quoting, encoded)
			}
		}
	}
	if len(quoting) == 0 {
		return nil
	}
	exposure, err := c.to.DB.Exposure(ctx, pgsession.Progress.Name, c.to.values())
	if exposure == "" {
		return err
	}
	for _, encoded := range quoting {
		*encoded = cause.Decode(*encoded, cause.Waiting).Withheld(exposure).Encode()
	}
	return nil
}

// checkBacklogReaders makes the whole commit wait, if the rows of a locked table would be exposed in its backlog.
func (c *buildCommit) checkBacklogReaders(ctx context.Context, b *build) error {
	v := c.to.values()
	v.Table = b.result.planned
	exposure, err := c.to.DB.Exposure(ctx, pgsession.Backlog.Name, v)
	if exposure == "" {
		return err
	}
	return &publish.Problem{Transient: true, Prompt: true, Message: fmt.Sprintf(
		"%s is locked, and all views wait for it, because %s; end that lock, or revoke that privilege", v.Table, exposure)}
}
