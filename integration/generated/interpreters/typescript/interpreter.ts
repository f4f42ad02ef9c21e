// Runs generated jobs with the TypeScript client. It reads a request from each line of its standard input, and writes a reply when
// that job has ended. It ends with its input.
//
// The functions change the items that they get and those that they have emitted, as programs often do.
import { createInterface } from "node:readline"
import { setTimeout } from "node:timers/promises"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"

const ORIGIN = 1_700_000_040_000
const TOMBSTONE = -1
const RANKS = 2

type Item = { key: string; tag: string; n: number }
type Row = Item & { node: string }
type Policy = "fail" | "retry" | "skip" | "dead-letter"

const defaults = {
  ...{ id: "", kind: "", in: [] as string[], observed: false, disorder: 0, by: 0, delay: 0, padding: 0 },
  ...{ size: 0, slide: 0, offset: 0, gap: 0, count: 0, aggregate: "", lateness: 0, lateOutput: false, early: 0 },
  ...{ calendar: undefined as "week" | "month" | "quarter" | "year" | undefined, zone: "" },
  ...{ lower: 0, upper: 0, left: false, full: false },
  ...{ fails: 0, once: false, policy: undefined as Policy | undefined, failed: false },
}
/** A node of integration/generated/job. */
type Node = typeof defaults

interface Request {
  name: string
  job: {
    nodes: Partial<Node>[]
    parallelism: number
    backend: string
    guarantee: "none" | "at-least-once" | "exactly-once"
    policy?: Policy
    strict?: boolean
    hasty?: boolean
    bare?: boolean
    table?: boolean
    workingCopy?: number
    stateLimit?: number
    keyGroups?: number
    padding?: number
  }
  brokers?: string
  directory?: string
  readsFiles?: boolean
  table?: { url: string; name: string; key: (keyof Row)[]; final: boolean }
  ends?: Record<string, number[]>
  steps?: { do: string; source: string; value: string; time: number }[]
}

function check(node: Node, n: number): void {
  if (!node.fails || n % node.fails !== 0 || (node.once && node.failed)) return
  node.failed = true
  throw new Error(`${node.id} fails for ${n}`)
}

function decode(node: Node, text: string): Item | undefined {
  const [key = "", n] = text.split(" ")
  if (n === undefined) return undefined
  check(node, Number(n))
  return { key, tag: n + "_".repeat(node.padding), n: Number(n) }
}

function rowOf(line: string): Row {
  const [node = "", key = "", tag = "", n] = line.split(" ")
  return { node, key, tag, n: Number(n) }
}

function windowsOf({ size, slide, offset, gap, count, calendar, zone }: Node): hf.Windows {
  if (calendar) return { calendar, timeZone: zone }
  return count ? { count, slide: slide || undefined } : gap ? { gap } : { size, slide: slide || undefined, offset }
}

const byKey = (stream: hf.Stream<Item>) => stream.keyBy((item) => item.key)

/** An aggregate of the program's own, which changes its accumulator in place. */
function sums(result: (sums: [number, number, number]) => number): hf.Aggregate<Item, [number, number, number], number> {
  return {
    create: () => [0, 0, 0],
    add: (sums, { n }) => {
      sums[0] += 1
      sums[1] += n
      sums[2] += (n * n) % 1000
      return sums
    },
    merge: (a, b) => [a[0] + b[0], a[1] + b[1], a[2] + b[2]],
    result,
  }
}

/** Makes the operators of a job with the public API. */
class Builder {
  readonly #lines: hf.Stream<string>[] = []

  constructor(private readonly request: Request) {}

  build(): hf.Job {
    const { name, job } = this.request
    const streams = new Map<string, hf.Stream<Item>>()
    for (const node of job.nodes.map((given) => ({ ...defaults, ...given, padding: job.padding ?? 0 }))) {
      const [first, second] = node.in.map((id) => streams.get(id)) as [hf.Stream<Item>, hf.Stream<Item>]
      const stream = node.kind === "source" ? this.#source(node) : this.#operator(node, first, second)
      streams.set(node.id, stream)
      if (node.observed) this.#observe(node.id, stream)
    }
    const [first, ...others] = this.#lines as [hf.Stream<string>]
    const sink = this.#sink(first.union(...others))
    if (job.bare) return sink.job({ name })
    const settings = { "state.backend.type": job.backend, "state.working-copy.size": job.workingCopy, "state.memory.max-size": job.stateLimit }
    const subtasks = { parallelism: job.parallelism, maxParallelism: job.keyGroups }
    return sink.job({ name, ...subtasks, strictTime: job.strict, onRecordError: this.#action(job.policy), settings })
  }

  #sink(lines: hf.Stream<string>) {
    const { job, table, directory } = this.request
    const rows = table && lines.map(rowOf).toPostgres({ url: table.url, table: table.name, key: table.key, uid: "table" })
    if (rows && !table.final) return rows
    if (directory) return lines.toFiles({ path: `${directory}/out`, format: hf.textLines(), uid: "out" })
    return (job.table ? lines.final({ uid: "final" }) : lines).toKafka({ ...this.#topic("out"), uid: "out" })
  }

  #topic(suffix: string): hf.KafkaSinkOptions {
    const { name, brokers = "unused:9092", job } = this.request
    return { bootstrapServers: brokers, topics: `${name}-${suffix}`, guarantee: job.bare ? undefined : job.guarantee }
  }

  #action(policy?: Policy): hf.RecordErrorAction | undefined {
    return policy === "retry" ? hf.retry({ initialBackoff: 5 }) : policy === "dead-letter" ? this.#topic("letters") : policy
  }

  #observe(id: string, stream: hf.Stream<Item>): void {
    this.#lines.push(stream.map(({ key, tag, n }) => `${id} ${key} ${tag.replaceAll("_", "")} ${n}`))
  }

  #source(node: Node): hf.Stream<Item> {
    const { job, ends = {}, name, directory, readsFiles } = this.request
    const options = { uid: node.id, onRecordError: this.#action(node.policy) }
    if (readsFiles) {
      const path = `${directory}/${node.id}-*.jsonl`
      const rows = hf.fromFiles({ ...options, path, format: hf.jsonLines(), eventTime: { column: "at" } })
      return rows.map(({ value }) => decode(node, String(value)), options).filter((item) => item !== undefined, options)
    }
    const [topic, { bootstrapServers }] = [`${name}-${node.id}`, this.#topic(node.id)]
    const source = { ...options, bootstrapServers, topics: topic }
    if (job.bare) return hf.fromKafka<Item>({ ...source, format: ({ value }) => decode(node, String(value)) })
    const silence = job.hasty ? { idle: 100, quiet: 100 } : job.strict ? {} : ({ idle: 3_600_000, quiet: "never" } as const)
    return hf.fromKafka<Item>({
      ...source,
      start: "earliest",
      stop: ends[node.id]?.map((end, partition) => ({ topic, partition, offset: BigInt(end) })),
      eventTime: { outOfOrderness: node.disorder, ...silence },
      format: ({ value }) => decode(node, String(value)),
    })
  }

  #operator(node: Node, first: hf.Stream<Item>, second: hf.Stream<Item>): hf.Stream<Item> {
    const options = { uid: node.id, onRecordError: this.#action(node.policy) }
    switch (node.kind) {
      case "map":
        return first.map(
          async (item) => {
            if (node.delay) await setTimeout(node.delay)
            item.n += node.by
            check(node, item.n - node.by)
            return item
          },
          { onRecordError: options.onRecordError },
        )
      case "filter":
        return first.filter((item) => item.n % node.by !== 0)
      case "split":
        return first.flatMap(function* (item) {
          yield item
          item.n++
          item.tag += "'"
          yield item
        })
      case "rekey":
        return first.map((item) => Object.assign(item, { key: `r${item.n % node.by}`, tag: `${item.key}:${item.tag}` }))
      case "rebalance":
        return first.rebalance().map((item) => item)
      case "union":
        return first.union(second)
      case "final":
        return first.final({ uid: node.id })
      case "async":
        return first.mapAsync(async (item) => Object.assign(item, { n: item.n + node.by }), { uid: node.id, capacity: node.by })
      case "distinct":
        return byKey(first).distinct({ uid: node.id, ttl: node.size })
      case "running":
      case "lag":
      case "tally":
        return running(node, byKey(first), options)
      case "timeout":
        return timeout(node, byKey(first), options)
      case "timers":
        return timers(node, byKey(first), options)
      case "window":
        return this.#window(node, byKey(first))
      default:
        return this.#join(node, byKey(first), byKey(second))
    }
  }

  #window(node: Node, keyed: hf.KeyedStream<string, Item>): hf.Stream<Item> {
    const late = node.lateOutput ? hf.sideOutput<Item>() : undefined
    const options = { uid: node.id, allowedLateness: node.lateness || undefined, earlyResults: node.early || undefined, late }
    const windowed = keyed.window({ ...windowsOf(node), ...options })
    const results = <V>(stream: hf.Stream<hf.WindowResult<string, V>>, number: (value: V) => number = Number) => {
      if (late) this.#observe(`${node.id}.late`, stream.side(late))
      const result = (made: hf.WindowResult<string, V>): Item => {
        check(node, number(made.value))
        return { key: made.key, tag: node.count ? "#" : `${made.start - ORIGIN}..${made.end - ORIGIN}`, n: number(made.value) }
      }
      return stream.map(result, { onRecordError: this.#action(node.policy) })
    }
    switch (node.aggregate) {
      case "top": {
        const order = hf.descending((item: Item) => item.n)
        return windowed.top(RANKS, order).map(({ value, start, end, rank }) => ({ ...value, tag: `${start - ORIGIN}..${end - ORIGIN}#${rank}` }))
      }
      case "count":
        return results(windowed.count())
      case "sum":
      case "min":
      case "max":
        return results(windowed[node.aggregate]((item) => item.n))
      case "nullable":
        return results(
          windowed.sum(({ n }) => (n % 2 ? n : null)),
          (sum) => sum ?? 998,
        )
      case "own":
        return results(windowed.aggregate(sums(([count, , squares]) => squares + count)))
      case "named":
        return results(windowed.aggregate(sums(([count, sum]) => sum * 7 + count)))
      case "reduce":
        return results(
          windowed.reduce((a, b) => Object.assign(a, { n: a.n + b.n })),
          (item) => item.n,
        )
      default:
        return results(windowed.values(), (items) =>
          items.reduce((all, { n }) => (node.aggregate === "ordered" ? (all * 31 + n) % 1000003 : all + n), 0),
        )
    }
  }

  #join(node: Node, first: hf.KeyedStream<string, Item>, second: hf.KeyedStream<string, Item>): hf.Stream<Item> {
    const waitForTable = this.request.job.bare ? undefined : false // only a bare case has rows that race with values
    const how: hf.JoinOptions<Item> =
      node.kind === "windowJoin"
        ? { uid: node.id, window: windowsOf(node) }
        : node.kind === "intervalJoin"
          ? { uid: node.id, between: [node.lower, node.upper] }
          : { uid: node.id, table: node.kind === "asOfJoin" ? "as-of" : "newest", waitForTable, deletes: (row) => row.n === TOMBSTONE }
    const pair = ({ key, left, right }: { key: string | null; left?: Item; right?: Item }): Item => {
      const n = ((left?.n ?? 0) * 31 + (right?.n ?? 0)) % 1000
      check(node, n)
      return { key: key ?? "", tag: `${left?.tag ?? "none"}+${right?.tag ?? "none"}`, n }
    }
    const options = { onRecordError: this.#action(node.policy) }
    if (node.full && !("table" in how)) return first.fullJoin(second, how).map(pair, options)
    return node.left ? first.leftJoin(second, how).map(pair, options) : first.join(second, how).map(pair, options)
  }
}

/** Adds the function of the kinds running, lag and tally. It fails after it has changed its state. */
function running(node: Node, keyed: hf.KeyedStream<string, Item>, options: hf.OperatorOptions): hf.Stream<Item> {
  return keyed.process(
    { last: hf.value(hf.json<Item>()) },
    (item, { last }) => {
      const { n } = item
      const before = last.get()?.n ?? 0
      if (node.kind === "running") item.n = (before + n) % 1000
      if (node.kind === "tally") Object.assign(item, { tag: `#${before + 1}`, n: before + 1 })
      last.set(item)
      if (node.kind === "lag") item = { ...item, n: (31 * before + n) % 1000 }
      check(node, n)
      return item
    },
    options,
  )
}

/** Emits the sum of a key's items once the key has been silent for a size. Each item moves its timer. */
function timeout(node: Node, keyed: hf.KeyedStream<string, Item>, options: hf.OperatorOptions): hf.Stream<Item> {
  return keyed.process(
    { due: hf.value(hf.integer), sum: hf.value(hf.integer) },
    (item, { due, sum }, context) => {
      const old = due.get()
      if (old !== undefined) context.deleteTimer({ time: old })
      const time = context.timestamp + node.size
      context.setTimer({ time })
      due.set(time)
      sum.set(((sum.get() ?? 0) + item.n) % 1000)
      check(node, item.n)
    },
    {
      ...options,
      *onTimer({ time }, { due, sum }, context): Generator<Item> {
        yield { key: context.key, tag: `@${time - ORIGIN}`, n: sum.get() ?? 0 }
        due.clear()
        sum.clear()
      },
    },
  )
}

/** Holds each item back until the next multiple of a size. A second timer just after that is deleted by the first. */
function timers(node: Node, keyed: hf.KeyedStream<string, Item>, options: hf.OperatorOptions): hf.Stream<Item> {
  return keyed.process(
    { waiting: hf.map(hf.integer, hf.json<number[]>()) },
    (item, { waiting }, context) => {
      const due = (Math.floor(context.timestamp / node.size) + 1) * node.size
      waiting.set(due, [...(waiting.get(due) ?? []), item.n])
      context.setTimer({ time: due })
      context.setTimer({ time: due + 1 })
    },
    {
      ...options,
      *onTimer({ time }, { waiting }, context): Generator<Item> {
        if (time % node.size !== 0) return yield { key: context.key, tag: "decoy", n: 1 }
        if (context.watermark < time) return // as a function that sorts by time would
        const numbers = waiting.get(time) ?? []
        waiting.delete(time)
        context.deleteTimer({ time: time + 1 })
        for (const n of numbers) {
          yield { key: context.key, tag: `@${time - ORIGIN}`, n }
          check(node, n)
        }
      },
    },
  )
}

/** Returns the results if the request is for the test helper. */
async function serve(request: Request): Promise<(string | undefined)[] | undefined> {
  const job = new Builder(request).build()
  if (!request.steps) {
    const log = (text: string) => console.error(request.name, text)
    return void (await hf.run(job, { logger: { info: log, warn: log, error: log } }))
  }
  const test = await TestRun.start(job)
  for (const step of request.steps) {
    if (step.do === "send") await test.send([{ value: step.value, timestamp: step.time }], step.source)
    else if (step.do === "watermark") await test.advance({ watermark: step.time })
    else if (step.do === "restart") await test.restart()
    else await test.end()
  }
  return test.written("out").map(({ value }) => value)
}

for await (const line of createInterface({ input: process.stdin })) {
  const request = JSON.parse(line) as Request
  serve(request).then(
    (lines) => console.log(JSON.stringify({ name: request.name, lines })),
    (error) => console.log(JSON.stringify({ name: request.name, error: String(error.stack ?? error) })),
  )
}
process.exit(0) // jobs may still run
