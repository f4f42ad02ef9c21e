// Three jobs that leave their guarantees to the defaults: plain.js counter|join|holds BROKERS DATABASE SCHEMA
// The programs of the same name in the other languages give the same results. Nothing here is to be changed for a new client.
import * as hf from "holdfast"

type Event = { key: string; amount: number }

const [name = "", bootstrapServers = "", url = "", schema = ""] = process.argv.slice(2)
const format = ({ value }: hf.KafkaMessage): Event => {
  const [key = "", amount] = String(value).split(" ")
  return { key, amount: Number(amount) }
}
const topic = (uid: string) => ({ uid, bootstrapServers, topics: uid, format })
const table = (uid: string) => ({ url, table: `${schema}.${uid}`, password: "${env:HOLDFAST_SECRET_PG}", uid })
const keyOf = (event: Event) => event.key

if (name === "counter") {
  const sums = hf.fromKafka(topic("words")).keyBy(keyOf).reduce((a, b) => ({ key: a.key, amount: a.amount + b.amount }), { uid: "sums" })
  await hf.main(sums.map(({ key, amount }) => `${key} ${amount}`).print().job({ name }))
} else if (name === "join") {
  const fromStart = (uid: string) => hf.fromKafka({ ...topic(uid), start: "earliest" }).keyBy(keyOf)
  const pairs = fromStart("orders").join(fromStart("prices"), { table: "newest", uid: "join" })
  const priced = pairs.map(({ key, left, right }) => ({ name: key, value: String(left.amount * right.amount) }))
  await hf.main(priced.toPostgres(table("priced")).job({ name }))
} else {
  const eventTime = { outOfOrderness: 10_000, idle: 1000, quiet: 1000 }
  const sales = hf.fromKafka({ ...topic("sales"), start: "earliest", eventTime }).keyBy(keyOf)
  const windows = sales.window({ size: 10_000, uid: "totals" }).sum((sale) => sale.amount)
  const totals = windows.map(({ key, start, value }) => ({ name: `total ${key} ${start}`, value: String(value) }))
  const alerts = totals.keyBy((total) => total.name).process({}, (total) => total, { uid: "alert" })
  const newest = totals.toPostgres({ ...table("newest"), key: "name" })
  await hf.main(newest.job({ name }, totals.toPostgres(table("settled")), alerts.toPostgres(table("alerts"))))
}
