// The program of integration/e2e/observing, which describes it.
import { type Context, fromCursor, main } from "holdfast"

function read({ cursor }: { cursor: string }) {
  const first = Number(cursor)
  return { values: Array.from({ length: 10 }, (_, n) => first + n), cursor: `${first + 10}`, wait: 50 }
}

function parse(n: number) {
  if (n === 13) throw new Error("unlucky")
  return `order ${n}`
}

function open(_: unknown, { metrics, log }: Context) {
  metrics.counter("orders")
  metrics.addGroup("cache", "eu").gauge("<size>\x1b", () => 1.5)
  metrics.gauge("broken", () => JSON.parse("no value"))
  for (const amount of [5, 10, 500]) metrics.histogram("amount", [10, 100]).update(amount)
  for (let i = 0; i < 300; i++) metrics.addGroup("many").counter(`${i}`)
  log.warn("the cache is cold\x1b")
}

function enrich(order: string, _: unknown, { metrics }: Context) {
  metrics.counter("orders").inc()
  return `${order} enriched`
}

function risk(order: string) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  return `${order} checked`
}

let broken = false
function explode(hook: string) {
  broken ||= hook === "snapshot"
  if (broken) throw new Error(`no database in ${hook}`)
}
const faulty = { open: () => explode("open"), close: () => explode("close"), snapshot: () => explode("snapshot") }

const eventTime = { outOfOrderness: 0, timestamp: (n: number) => (n % 50 === 49 ? 1000 : 1_000_000 + 100 * n) }
let orders = fromCursor({ read, splits: () => ["a", "b"] }, { uid: "numbers", eventTime }).map(parse)
if (process.argv[2]) orders = orders.process({}, (order) => order, faulty)
const windows = orders
  .process({}, enrich, { uid: "enrich", open })
  .map(risk)
  .keyBy(() => "all")
  .window({ size: 1000, uid: "newest" })
await main(
  windows
    .reduce((_, b) => b)
    .print()
    .job({ name: "observed" }),
)
