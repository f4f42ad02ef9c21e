// Shows whether a job behaves as in 0.3.0 or as in 0.4.0: editions.js BROKERS
// Nothing here is to be changed for a new client.
import * as hf from "holdfast"

const eventTime = { outOfOrderness: 1000, quiet: 1000 }
const topic = { bootstrapServers: process.argv[2] ?? "", topics: "orders", start: "earliest", eventTime } as const
const format = hf.row({ sku: hf.string, size: hf.optional(hf.string), id: hf.optional(hf.string) })
const orders = hf.fromKafka({ ...topic, uid: "orders", format })
const untyped = hf.fromKafka({ ...topic, uid: "untyped", format: hf.json<{ sku: string; serial: unknown }>() })
const articles = orders.keyBy(({ sku, size }) => [sku, size], { type: hf.json<unknown[]>() })
const closed = orders.keyBy(({ sku }) => sku).window({ size: 1000, uid: "windows" }).count()
const lines = orders.map(({ sku, id }) => `${sku} id=${id ?? "none"}`).union(
  untyped.filter(({ serial }) => typeof serial === "number").map(({ sku }) => `${sku} float`),
  articles.join(articles, { between: [0, 1000], uid: "pairs" }).map(({ left }) => `${left.sku} pair`),
  closed.map(({ key }) => `${key} window`),
  closed.keyBy(({ key }) => key).process({}, ({ key }) => `${key} alert`, { uid: "alerts" }),
)
await hf.main(lines.print().job({ name: "editions" }))
