package pgquery

// These conditions are about the row `p` of pg_publication, and a table with the OID `table`. They read only the catalog. On PostgreSQL 18,
// pg_publication_tables locks every table of a publication, so one locked table would delay the readers of all.

// Lists is the condition that the publication names the table or its schema, or has all tables. Older servers have no entries for schemas.
func Lists(table string) string {
	return `(p.puballtables OR EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND prrelid = ` + table + `)
		OR (SELECT named.relnamespace FROM pg_class named WHERE named.oid = ` + table + `) IN (` + ListedSchemas + `))`
}

// ListedSchemas is a query for the OIDs of the schemas that the publication names.
const ListedSchemas = `SELECT to_schema.refobjid FROM pg_depend to_publication JOIN pg_depend to_schema USING (classid, objid)
	WHERE to_publication.refclassid = 'pg_publication'::regclass AND to_publication.refobjid = p.oid AND to_schema.refclassid = 'pg_namespace'::regclass`

func listsAncestor(table string) string {
	return "EXISTS (SELECT FROM pg_partition_ancestors(" + table + ") above (id) WHERE above.id <> " + table + " AND " + Lists("above.id") + ")"
}

// Covers is the condition that the publication has the changes of the table, under any name.
func Covers(table string) string { return "(" + Lists(table) + " OR " + listsAncestor(table) + ")" }

// Publishes is the condition that the publication has the changes of the table under its own name, as in pg_publication_tables.
func Publishes(table string) string {
	return `(SELECT member.relpersistence = 'p' AND CASE WHEN p.pubviaroot
		THEN member.relkind IN ('r', 'p') AND ` + Lists(table) + " AND NOT " + listsAncestor(table) + `
		ELSE member.relkind = 'r' AND ` + Covers(table) + " END FROM pg_class member WHERE member.oid = " + table + ")"
}

// Gets is the condition that the publication would have a new table in the schema with the OID `schema`.
func Gets(schema string) string {
	return "(p.puballtables OR " + schema + " IN (" + ListedSchemas + "))"
}

// Confirmation is the setting whose value `ready` says that the subscribers have what Holdfast is about to create.
const Confirmation = "holdfast.subscribers"

// HasSubscriber is the condition that a subscriber may follow the publication, and that the session has no Confirmation. The server does not
// say who uses a slot, or for which publication. So any slot of pgoutput counts, also an idle one, unless it is Holdfast's or Debezium's.
const HasSubscriber = `(current_setting('` + Confirmation + `', true) IS DISTINCT FROM 'ready' AND NOT starts_with(p.pubname, 'holdfast_') AND EXISTS (
	SELECT FROM pg_replication_slots slot LEFT JOIN pg_stat_activity consumer ON consumer.pid = active_pid
	WHERE slot.database = current_database() AND plugin = 'pgoutput' AND NOT slot.temporary AND wal_status IS DISTINCT FROM 'lost'
		AND concat(slot_name, ' ', application_name) !~* '(^| )(holdfast_|debezium)'))`
