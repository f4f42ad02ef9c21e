// The short job of integration/e2e/connectors: it numbers the orders of each customer, and writes them to a table and to files.
import { decimal, fromKafka, int64, integer, main, parquet, registry, row, value } from "holdfast"

const { KAFKA = "", ORDERS = "", REGISTRY = "", DATABASE = "", LAKE = "" } = process.env

const Order = row({ id: int64, customer_id: int64, amount: decimal })
const numbered = fromKafka({ bootstrapServers: KAFKA, topics: ORDERS, start: "earliest", format: registry(REGISTRY, Order) })
  .keyBy((order) => order.customer_id, { type: int64 })
  .process({ count: value(integer) }, (order, { count }) => {
    count.set((count.get() ?? 0) + 1)
    return { ...order, number: count.get() }
  })

numbered.toPostgres({ uid: "table", url: DATABASE, table: "numbered", password: `\${env:HOLDFAST_SECRET_PG}` })
const format = parquet("id BIGINT, customer_id BIGINT, amount DECIMAL(12,2), number BIGINT")
await main(numbered.toFiles({ uid: "files", path: LAKE, format, rollover: 300 }).job({ name: "numbered" }))
