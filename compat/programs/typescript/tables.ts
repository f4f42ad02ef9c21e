// Keeps copies of two tables of PostgreSQL, and histories with every version of their rows: tables.js DATABASE SCHEMA
// The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client.
import * as hf from "holdfast"

const [url = "", schema = ""] = process.argv.slice(2)
const database = { url, password: "${env:HOLDFAST_SECRET_PG}" }
const type = hf.row({ id: hf.integer, version: hf.integer })

const [first, ...others] = ["small", "large"].flatMap((name) => {
  const changes = hf.fromPostgres({ ...database, table: name, type, properties: { "chunk.max-rows": "20" }, uid: name })
  const versions = changes.flatMap(({ after }) => (after ? [after] : []))
  return [
    changes.toPostgres({ ...database, table: `${schema}.${name}_copy`, key: "id", uid: `${name}-copy` }),
    versions.toPostgres({ ...database, table: `${schema}.${name}_history`, uid: `${name}-history` }),
  ]
})
await hf.main((first as hf.Sink).job({ name: "tables" }, ...others))
