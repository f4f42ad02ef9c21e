// Windows of every kind, joins and timers: pending.js BROKERS TOPIC=END...
// The programs of the same name in the other languages print the same lines. Nothing here is to be changed for a new client.
import { setTimeout } from "node:timers/promises"
import * as hf from "holdfast"

/** A record of the form "key amount". In a table, the amount 0 deletes the row. */
type Event = { key: string; amount: number }

const [bootstrapServers = "", ...ends] = process.argv.slice(2)
const topics = new Map<string, hf.Stream<Event>>()
for (const [topic = "", end = ""] of ends.map((text) => text.split("="))) {
  const format = ({ value }: hf.KafkaMessage): Event => {
    const [key = "", amount] = String(value).split(" ")
    return { key, amount: Number(amount) }
  }
  const stop = [{ topic, partition: 0, offset: BigInt(end) }]
  const eventTime = { outOfOrderness: 5000, idle: 3_600_000, quiet: "never" } as const
  topics.set(topic, hf.fromKafka({ uid: topic, bootstrapServers, topics: topic, start: "earliest", stop, format, eventTime }))
}
const topic = (name: string) => topics.get(name) as hf.Stream<Event>
const byKey = (stream: hf.Stream<Event>) => stream.keyBy((event) => event.key)
const amountOf = (event: Event) => event.amount
const lines: hf.Stream<string>[] = []

/** Leaves out the times of windows that do not go by event time. */
function show<V>(uid: string, results: hf.Stream<hf.WindowResult<string, V>>, shown: (value: V) => unknown = String): void {
  const timed = !uid.startsWith("count") && uid !== "clock"
  lines.push(results.map(({ key, start, end, value }) => `${uid} ${key} ${timed ? `${start} ${end} ` : ""}${shown(value)}`))
}

/** An aggregate of the program's own. */
const spread: hf.Aggregate<Event, { count: number; squares: number }, string> = {
  create: () => ({ count: 0, squares: 0 }),
  add: ({ count, squares }, { amount }) => ({ count: count + 1, squares: squares + amount * amount }),
  merge: (a, b) => ({ count: a.count + b.count, squares: a.squares + b.squares }),
  result: ({ count, squares }) => `${count}/${squares}`,
}

const minutes = { size: 60_000 }
const keyed = byKey(topic("orders"))
const timed = { tumbling: minutes, sliding: { size: 60_000, slide: 20_000 }, session: { gap: 15_000 } }
const kinds: [string, hf.Windows & hf.WindowOptions<Event>][] = [
  ...Object.entries(timed),
  ["count", { count: 4 }],
  ["count-sliding", { count: 5, slide: 2 }],
]
for (const [name, windows] of Object.entries(timed)) kinds.push([`${name}-lateness`, { ...windows, allowedLateness: 60_000 }])
for (const [name, windows] of kinds) {
  const windowed = (what: string) => keyed.window({ ...windows, uid: `${name}-${what}` })
  show(`${name}-sum`, windowed("sum").sum(amountOf))
  if (!windows.allowedLateness) show(`${name}-own`, windowed("own").aggregate(spread))
  show(`${name}-values`, windowed("values").values(), (events) => events.map(amountOf).join(","))
}
show("min", keyed.window({ ...minutes, uid: "min" }).min(amountOf))
show("max", keyed.window({ ...minutes, uid: "max" }).max(amountOf))
show("average", keyed.window({ ...minutes, uid: "average" }).average(amountOf), (average) => Math.trunc(average * 100))
const add = (a: Event, b: Event): Event => ({ key: a.key, amount: a.amount + b.amount })
show("reduce", keyed.window({ ...minutes, offset: 10_000, uid: "reduce" }).reduce(add), amountOf)

const late = hf.sideOutput<Event>()
const counted = keyed.window({ ...minutes, late, uid: "with-late-output" }).count()
show("with-late-output", counted)
lines.push(counted.side(late).map(({ key, amount }) => `late ${key} ${amount}`))

show("early", keyed.window({ size: 86_400_000, timeZone: "Europe/Berlin", earlyResults: 3_600_000, uid: "early" }).count())
const once = byKey(topic("orders").filter((event) => event.key === "c"))
show("clock", once.window({ gap: 120_000, processingTime: true, uid: "clock" }).count())

const punctual = byKey(topic("orders").filter((event) => event.amount < 900))
const deletes = (row: Event) => row.amount === 0
const joins: [uid: string, topic: string, how: hf.JoinOptions<Event>][] = [
  ["window-join", "payments", { window: minutes }],
  ["window-left-join", "payments", { window: minutes }],
  ["interval-join", "payments", { between: [-10_000, 30_000] }],
  ["interval-left-join", "payments", { between: [-10_000, 30_000] }],
  ["table-join", "prices", { table: "newest", deletes }],
  ["waiting-join", "stalled", { table: "newest", deletes }],
  ["as-of-join", "rates", { table: "as-of", deletes }],
]
for (const [uid, name, how] of joins) {
  const [other, inner] = [byKey(topic(name)), uid === "window-join" || uid === "interval-join"]
  const line = ({ left, right }: { left: Event; right?: Event }) => `${uid} ${left.key} ${left.amount} ${right?.amount ?? "none"}`
  lines.push(inner ? punctual.join(other, { ...how, uid }).map(line) : punctual.leftJoin(other, { ...how, uid }).map(line))
}

// Keeps the amounts of each key in a list and a map. A timer prints those of 40 seconds ago, and removes them from the map.
lines.push(
  punctual.process(
    { times: hf.list(hf.integer), open: hf.map(hf.integer, hf.json<Event>()) },
    (event, { times, open }, context) => {
      times.add(context.timestamp)
      open.set(context.timestamp, event)
      context.setTimer({ time: context.timestamp + 40_000, name: "remind" })
    },
    {
      uid: "timers",
      onTimer: ({ time }, { times, open }, { key }) => {
        const at = time - 40_000
        const line = `timers ${key} ${time} ${times.get().indexOf(at)} ${open.get(at)?.amount}`
        open.delete(at)
        return line
      },
    },
  ),
)

// While COMPAT_SLOW is set, records wait before this function, so a checkpoint has them in flight.
const delay = async (event: Event) => (process.env.COMPAT_SLOW ? setTimeout(100, event) : event)
const slow = byKey(topic("backlog")).process({}, delay, { uid: "slow", parallelism: 2 })
show("in-flight", byKey(slow).window({ size: 3_600_000, uid: "in-flight" }).sum(amountOf))

const [first, ...others] = lines.map((stream) => stream.print())
await hf.main((first as hf.Sink).job({ name: "pending" }, ...others))
