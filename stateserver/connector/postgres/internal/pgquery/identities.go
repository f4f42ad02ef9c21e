package pgquery

import (
	"crypto/rand"
	"fmt"
	"strings"
)

// A table to which a script has given REPLICA IDENTITY FULL is the only member of a publication that publishes nothing. Unlike a row in
// a table of Holdfast, that mark stops no subscriber and no dump, and needs no privilege that the source lacks.

// MarkIdentity returns the statement that marks a table with a quoted name.
func MarkIdentity(table string) string {
	return fmt.Sprintf("CREATE PUBLICATION holdfast_identity_%s FOR TABLE ONLY %s WITH (publish = '')", strings.ToLower(rand.Text()[:10]), table)
}

// ReturnIdentities returns statements that give marked tables their default identity back, unless a publication still needs it. That
// applies to `tables`, which are OIDs or names with all their quotes, and to the members of the publications `leaving`, which the
// caller drops in the same transaction. The statements hardly wait for a lock, because all queries of the table would wait too.
func ReturnIdentities(tables, leaving []string) string {
	given, gone := Literal(JSONArray(tables))+"::jsonb", Literal(JSONArray(leaving))+"::jsonb"
	return "SET LOCAL lock_timeout = '100ms'; SET LOCAL synchronous_commit = local; DO " + Literal(`DECLARE marked record; BEGIN
	FOR marked IN SELECT mark.pubname, c.oid::regclass AS relation, c.relreplident
		FROM pg_publication mark LEFT JOIN pg_publication_rel ON prpubid = mark.oid
		LEFT JOIN (pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace) ON c.oid = prrelid
		WHERE mark.pubname ~ '^holdfast_identity_[a-z2-7]{10}$' AND pg_has_role(mark.pubowner, 'USAGE') AND NOT current_setting('transaction_read_only')::bool
			AND (c.oid IS NULL OR pg_has_role(c.relowner, 'USAGE') AND (
				`+given+` ?| ARRAY[c.oid::text, concat('"', replace(nspname, '"', '""'), '"."', replace(c.relname, '"', '""'), '"')]
					OR EXISTS (SELECT FROM pg_publication p WHERE `+gone+` ? p.pubname AND `+Lists("c.oid")+`))
				AND NOT EXISTS (SELECT FROM pg_publication p WHERE (p.pubupdate OR p.pubdelete) AND NOT `+gone+` ? p.pubname AND `+Covers("c.oid")+`))
	LOOP
		IF marked.relreplident = 'f' THEN
			EXECUTE format('ALTER TABLE ONLY %s REPLICA IDENTITY DEFAULT', marked.relation);
		END IF;
		EXECUTE format('DROP PUBLICATION %I', marked.pubname);
	END LOOP;
END`) + "; "
}
