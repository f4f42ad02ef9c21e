package pgsource

import (
	"context"
	"fmt"
	"maps"
)

// insertsSuffix ends the name of the publication for tables without a replica identity. That publication has no updates and deletes,
// because the server would refuse those statements otherwise (P16).
const insertsSuffix = "_inserts"

// A share is one of a source's publications, with its tables.
type share struct {
	*config
	tables []*table
	// `exact` is set if the publication must lose all other tables.
	exact bool
}

// eachPublication calls `get` for each publication that has tables, and combines the results into one.
func (c *config) eachPublication(tables []*table, get func(share) (publication, error)) (publication, error) {
	all := publication{Members: map[uint32]member{}}
	for _, s := range c.rules.shares(tables) {
		if len(s.tables) == 0 {
			continue
		}
		p, err := get(s)
		if err != nil {
			return all, err
		}
		all.Version += p.Version
		all.LacksGenerated = all.LacksGenerated || p.LacksGenerated
		all.names = append(all.names, quote(s.publication()))
		maps.Copy(all.Members, p.Members)
	}
	return all, nil
}

const surplusQuery = `SELECT string_agg('ONLY ' || prrelid::regclass::text, ', ') AS surplus FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid
WHERE pubname = $1 AND prrelid <> ALL ($2::oid[]) AND pg_has_role(pubowner, 'USAGE') AND ` + mayWrite

// prunePublications takes the tables that a SQL job no longer reads out of its own publications. Nothing watches their replica identity.
func (c *config) prunePublications(ctx context.Context, db *session, tables []*table) error {
	for _, s := range c.rules.shares(tables) {
		if !s.exact || s.Publication == s.name {
			continue
		}
		var row struct{ Surplus string }
		err := db.get(ctx, &row, surplusQuery, s.name, partList(s.tables...))
		if err == nil && row.Surplus != "" {
			err = db.exec(ctx, briefly+fmt.Sprintf("ALTER PUBLICATION %s DROP TABLE %s", quote(s.name), row.Surplus))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
