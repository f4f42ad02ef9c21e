package capture

import (
	"context"
	"fmt"
	"maps"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// insertsSuffix ends the name of the publication for tables without a replica identity. That publication has no updates and deletes,
// because the server would refuse those statements otherwise.
const insertsSuffix = "_inserts"

// A share is one of a source's publications, with its tables.
type share struct {
	*Config
	tables []*Table
}

// `shares` divides tables among the source's two publications. Either may be empty.
func (c *Config) shares(tables []*Table) []share {
	inserts := *c
	inserts.name += insertsSuffix
	inserts.Publication = ""
	inserts.publishesInserts = true
	return []share{
		{c, lists.Filter(tables, func(t *Table) bool { return !t.InsertsOnly })},
		{&inserts, lists.Filter(tables, func(t *Table) bool { return t.InsertsOnly })},
	}
}

// PublicationNames returns the names of those two publications.
func (c *Config) PublicationNames() []string {
	return []string{c.publication(), c.name + insertsSuffix}
}

// eachPublication calls `get` for each publication that has tables, and combines the results into one.
func (c *Config) eachPublication(tables []*Table, get func(share) (publication, error)) (publication, error) {
	all := publication{Members: map[uint32]member{}}
	for _, s := range c.shares(tables) {
		if len(s.tables) == 0 {
			continue
		}
		p, err := get(s)
		if err != nil {
			return all, err
		}
		all.Version += p.Version
		all.LacksGenerated = all.LacksGenerated || p.LacksGenerated
		all.names = append(all.names, pgquery.Quote(s.publication()))
		maps.Copy(all.Members, p.Members)
	}
	return all, nil
}

const surplusQuery = `SELECT string_agg('ONLY ' || prrelid::regclass::text, ', ') AS names, array_agg(prrelid::text) AS oids
FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid
WHERE pubname = $1 AND prrelid <> ALL ($2::oid[]) AND pg_has_role(pubowner, 'USAGE') AND ` + mayWrite

// prunePublications takes the tables that a SQL job no longer reads out of its own publications. Nothing watches their replica identity.
// A separate source leaves locked tables for a later call.
func (r *Reader) prunePublications(ctx context.Context, tables []*Table) error {
	r.hasSurplus = false
	for _, s := range r.shares(tables) {
		if !r.Prunes || s.Publication == s.name {
			continue
		}
		switch err := s.prune(ctx, r.DB); {
		case r.Separate && pgquery.HasCode(err, pgquery.LockNotAvailable):
			r.hasSurplus = true
		case err != nil:
			return err
		}
	}
	return nil
}

func (s share) prune(ctx context.Context, db *Session) error {
	var surplus struct {
		Names string
		OIDs  []string
	}
	// An earlier plan may have read the partitions of a table one by one, so those are surplus too.
	if err := db.Get(ctx, &surplus, surplusQuery, s.name, oidList(s.tables)); err != nil || surplus.Names == "" {
		return err
	}
	drop := fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s; ", pgquery.Quote(s.name), surplus.Names)
	if s.Separate { // a busy table stays published until it can get its identity back
		return db.Exec(ctx, briefly+"SET LOCAL lock_timeout = '20ms'; "+drop+pgquery.ReturnIdentities(surplus.OIDs, nil))
	}
	if err := db.Exec(ctx, briefly+drop); err != nil {
		return err
	}
	_ = db.Exec(ctx, pgquery.ReturnIdentities(surplus.OIDs, nil)) // a busy table must not keep the job from starting
	return nil
}
