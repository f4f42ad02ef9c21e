// The job of integration/e2e/connectors/follow_test.go: it copies a table, with a type for its rows and without one.
import { fromPostgres, integer, main, nullable, row, string } from "holdfast"

// biome-ignore lint/suspicious/noTemplateCurlyInString: the nodes resolve the secret
const database = { url: process.env.DATABASE ?? "", password: "${env:HOLDFAST_SECRET_PG}" }
const Account = row({ id: integer, n: integer, notes: nullable(string) })

const typed = fromPostgres({ ...database, table: "accounts", type: Account, uid: "typed" })
const untyped = fromPostgres({ ...database, table: "accounts", uid: "untyped" })
const second = untyped.toPostgres({ ...database, table: "untyped", key: "id", uid: "to-untyped" })
const low = typed.filter((change) => change.after?.n === 0).toPostgres({ ...database, table: "low", key: "id", uid: "to-low" })
const total = typed
  .asEvents()
  .filter((change) => (change.after?.n ?? 0) > 0)
  .map((change) => change.after?.n ?? 0)
  .keyBy((n) => n, { type: integer })
  .reduce((a, b) => a + b, { uid: "total" })
  .print()

await main(
  typed.toPostgres({ ...database, table: "typed", key: "id", uid: "to-typed" }).job({ name: "follow" }, second, low, total),
)
