// The job of integration/e2e/connectors/bestsellers_test.go. Only odd totals are ranked, so that further sales can shrink a ranking.
import { ascending, descending, fromKafka, integer, json, main } from "holdfast"

const { KAFKA = "", SALES = "", DATABASE = "", TABLE = "" } = process.env

type Sale = { id: number; product: string; quantity: number }
const eventTime = { outOfOrderness: 1000, idle: 100, quiet: 100 }
const best = fromKafka({ bootstrapServers: KAFKA, topics: SALES, start: "earliest", format: json<Sale>(), eventTime })
  .keyBy((sale) => sale.id, { type: integer })
  .distinct({ ttl: 200 })
  .keyBy((sale) => sale.product)
  .window({ size: 500, uid: "totals" })
  .sum((sale) => sale.quantity)
  .filter((total) => total.value % 2 === 1)
  .keyBy(() => "")
  .window({ size: 500 })
  .top(
    3,
    descending((total) => total.value),
    ascending((total) => total.key),
  )
  .map(({ start, rank, value }) => ({ start, rank, product: value.key, sold: value.value }))

const table = best.toPostgres({ url: DATABASE, table: TABLE, key: ["start", "rank"], password: `\${env:HOLDFAST_SECRET_PG}` })
await main(table.job({ name: "bestsellers" }))
