-- Why the relation $1 must not become the table of a view, or get other columns. This query needs neither the schema nor any privilege.
SELECT format('the publication %I gets the table %s, and a subscriber stops if it lacks that table or one of its columns', pubname, $1)
FROM pg_publication p WHERE {published} AND {subscribed}
