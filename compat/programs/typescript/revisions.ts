// Provisional results, final results, distinct and top: revisions.js BROKERS END DATABASE SCHEMA
// The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client.
import * as hf from "holdfast"

type Sale = { key: string; amount: number }

const [bootstrapServers = "", end = "", url = "", schema = ""] = process.argv.slice(2)
const format = ({ value }: hf.KafkaMessage): Sale => {
  const [key = "", amount] = String(value).split(" ")
  return { key, amount: Number(amount) }
}
const stop = [{ topic: "sales", partition: 0, offset: BigInt(end) }]
const eventTime = { outOfOrderness: 10_000, idle: 1000, quiet: 1000 }
const sales = hf
  .fromKafka({ uid: "sales", bootstrapServers, topics: "sales", start: "earliest", stop, format, eventTime })
  .keyBy((sale) => sale.key)

const amountOf = (sale: Sale) => sale.amount
const result = (name: string, value: unknown) => ({ name, value: String(value) })
const totals = sales.window({ size: 10_000, uid: "totals" }).sum(amountOf)
const small = totals.filter((total) => total.value < 100)
const sessions = sales.window({ gap: 4000, uid: "sessions" }).sum(amountOf)
const best = totals.windowAll({ size: 10_000, uid: "best" }).top(2, hf.descending((total) => total.value))
const largest = sales.window({ size: 3_600_000, uid: "largest" }).top(2, hf.descending(amountOf))
const results = small
  .map(({ key, start, value }) => result(`small ${key} ${start}`, value))
  .union(
    sessions.map(({ key, start, value }) => result(`session ${key} ${start}`, value)),
    best.map(({ start, rank, value }) => result(`best ${start} ${rank}`, `${value.key} ${value.value}`)),
    largest.map(({ rank, value }) => result(`largest ${value.key} ${rank}`, value.amount)),
    sales.distinct({ ttl: 7000, uid: "distinct" }).map(({ key, amount }) => result(`distinct ${key} ${amount}`, amount)),
  )

const table = (uid: string) => ({ url, table: `${schema}.${uid}`, password: "${env:HOLDFAST_SECRET_PG}", uid })
const newest = results.toPostgres({ ...table("newest"), key: "name" })
const settled = results.final({ uid: "final" }).toPostgres(table("settled"))
await hf.main(newest.job({ name: "revisions" }, settled))
