// Keeps a table of revenue by day and country current, from the tables of orders and customers.
import { fromPostgres, integer, main, row, string, timestamp } from "holdfast"

// biome-ignore lint/suspicious/noTemplateCurlyInString: the nodes resolve the secret
const database = { url: process.env.DATABASE ?? "", password: "${env:HOLDFAST_SECRET_PG}" }
const Order = row({ customer: integer, cents: integer, at: timestamp })
const Customer = row({ id: integer, country: string })

const customers = fromPostgres({ ...database, table: "customers", type: Customer, uid: "customers" }).asTable(({ id }) => id)
const orders = { ...database, table: "orders", type: Order, uid: "orders" }
const revenue = fromPostgres({ ...orders, inserts: true, eventTime: { column: "at" } })
  .keyBy((order) => order.customer, { type: integer })
  .leftJoin(customers, { table: "newest" })
  .map(({ left, right }) => ({ country: right?.country ?? "unknown", cents: left.cents }))
  .keyBy((sale) => sale.country)
  .window({ size: 86_400_000, earlyResults: 1000 })
  .sum((sale) => sale.cents)
  .map(({ key, start, value }) => ({ day: new Date(start).toISOString().slice(0, 10), country: key, cents: value }))

const table = revenue.toPostgres({ ...database, table: "revenue", key: ["day", "country"] })
await main(table.job({ name: "revenue" }))
