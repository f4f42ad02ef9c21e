// cluster.js SERVERS TOPIC... - tests against the nodes of HOLDFAST_ADDRESS and empty topics, from integration/e2e/typescript.
import assert from "node:assert/strict"
import { randomUUID } from "node:crypto"
import { test } from "node:test"
import { setTimeout as sleep } from "node:timers/promises"
import * as hf from "holdfast"
import { assertSame, cases } from "./cases.js"

assert.ok(process.env.HOLDFAST_ADDRESS, "HOLDFAST_ADDRESS names the nodes")
const logger = { info() {}, warn: console.error, error: console.error }
const unique = () => `typescript-${randomUUID()}`
const run = (job: hf.Job, options: hf.RunOptions = {}) => hf.run(job, { logger, signal: AbortSignal.timeout(90_000), ...options })

async function results<T>(stream: hf.Stream<T>, options: Partial<hf.JobOptions> = {}): Promise<T[]> {
  const got: T[] = []
  await run(stream.forEach((values) => void got.push(...values)).job({ name: unique(), checkpointInterval: 200, ...options }))
  return got
}

const [bootstrapServers = "", ...topics] = process.argv.slice(2)
const topic = () => ({ bootstrapServers, topics: topics.shift() ?? assert.fail("the test needs more topics") })
type Topic = ReturnType<typeof topic>

const write = (to: Topic, values: unknown[]) =>
  run(
    hf
      .fromValues(values)
      .toKafka({ ...to, guarantee: "at-least-once" })
      .job({ name: unique(), checkpointInterval: 200 }),
  )

async function until(condition: () => boolean): Promise<void> {
  for (let tries = 0; !condition(); tries++) {
    assert.ok(tries < 2000, `it has not happened that ${condition}`)
    await sleep(50)
  }
}

/** Runs a job that does not end while `f` looks at what it puts out. */
async function during<T>(stream: hf.Stream<T>, f: (got: T[]) => Promise<void>, name = unique()): Promise<void> {
  const [got, stop] = [[] as T[], new AbortController()]
  const each = stream.withRevisions() // so that the clock closes windows
  const job = each.forEach((values) => void got.push(...values)).job({ name, checkpointInterval: 200 })
  const stopped = assert.rejects(run(job, { signal: stop.signal }), { reason: "STOPPED" })
  try {
    await Promise.race([f(got), stopped])
  } finally {
    stop.abort()
    await stopped
  }
}

test("each case", { concurrency: 4 }, async (t) => {
  const all = Object.entries(cases).flatMap(([name, { stream, want, options }]) =>
    [1, 2].map((parallelism) =>
      t.test(`${name}, parallelism ${parallelism}`, async () =>
        assertSame(await results(stream(), { ...options, parallelism }), want),
      ),
    ),
  )
  await Promise.all(all)
})

const counted = (words: string[], check: (word: string) => void) =>
  hf
    .fromValues(words)
    .keyBy((word) => word[0] ?? "")
    .process({ count: hf.value(hf.integer) }, (word, { count }) => {
      count.set((count.get() ?? 0) + 1)
      check(word)
      return `${word}=${count.get()}`
    })

test("a record that fails is skipped, and what it did is undone", async () => {
  const stream = counted(["a", "a!", "b", "a", "b!"], (word) => assert.ok(!word.endsWith("!")))
  assert.deepEqual(await results(stream, { onRecordError: "skip" }), ["a=1", "b=1", "a=2"])
})

test("a failure restarts the job, and nothing is counted twice", async () => {
  let failures = 0
  const got = await results(counted(["a", "a!", "a"], (word) => assert.ok(word !== "a!" || failures++ > 0)))
  assert.equal(failures, 2)
  assert.deepEqual([...new Set(got)], ["a=1", "a!=2", "a=3"])
})

test("a job that fails rejects with the error of the function", async () => {
  const stream = counted(["a"], () => assert.fail("out of kelp"))
  const failed = { name: "HoldfastError", jobStatus: "FAILED", exitStatus: 1, message: /out of kelp/ }
  await assert.rejects(results(stream, { settings: { "restart-strategy.type": "none" } }), failed)
})

test("a value of state may have 16 MiB", async () => {
  const stream = hf
    .fromValues([1, 5 << 20, 16 << 20])
    .keyBy(() => "k")
    .process({ large: hf.value(hf.bytes) }, (size, { large }) => {
      const before = large.get()?.length ?? 0
      large.set(Buffer.alloc(size))
      return before
    })
  const directory = process.env.HOLDFAST_TEST_CHECKPOINTS ?? assert.fail("HOLDFAST_TEST_CHECKPOINTS names a directory")
  const settings = { "state.backend.type": "rocksdb", "execution.checkpointing.dir": directory, "restart-strategy.type": "none" }
  assert.deepEqual(await results(stream, { settings }), [0, 1, 5 << 20])
})

test("a job that is refused rejects with the reason", async () => {
  const sink = hf
    .fromValues(["a"])
    .process({ count: hf.value(hf.integer) }, (word) => word)
    .print()
  await assert.rejects(run(sink.job({ name: unique() })), { reason: "INVALID_JOB_SPEC", exitStatus: 78 })
})

test("a function is attached to the operator of another program", async () => {
  const [name, takes, states] = [unique(), hf.json<{ user: string; n: number }>(), { sum: hf.value(hf.integer) }]
  const payments = hf
    .fromValues([
      { user: "a", n: 1 },
      { user: "b", n: 2 },
      { user: "a", n: 3 },
    ])
    .keyBy(({ user }) => user)
  const scorer = hf.operator({ uid: "scorer", takes, gives: hf.string, key: hf.string }, states, ({ n }, { sum }, { key }) => {
    sum.set((sum.get() ?? 0) + n)
    return `${key}=${sum.get()}`
  })
  const [got] = await Promise.all([
    results(payments.elsewhere({ uid: "scorer", takes, gives: hf.string, states }), { name }),
    run(hf.attach(name, scorer)),
  ])
  assert.deepEqual(got, ["a=1", "b=2", "a=4"])
})

test("windows follow the clock of a time zone", async () => {
  const noon = Date.UTC(2026, 2, 29, 12)
  const days = hf
    .fromValues([noon], { eventTime: { timestamp: (time) => time } })
    .keyBy(String)
    .window({ size: 86_400_000, timeZone: "Europe/Berlin" })
  assert.deepEqual(await results(days.count().map(({ start, end }) => [start, end])), [
    [Date.UTC(2026, 2, 28, 23), Date.UTC(2026, 2, 29, 22)],
  ])
})

test("time passes in a job that does not end, until the signal stops it", async () => {
  const [kafka, base] = [topic(), Date.UTC(2024, 0)]
  const eventTime = { timestamp: (text: string) => base + Number(text), outOfOrderness: 0, quiet: "never" } as const
  const times = hf.fromKafka({ ...kafka, start: "earliest", eventTime }).keyBy(() => "key")
  const [late, got, stop] = [hf.sideOutput<string>(), [] as string[], new AbortController()]
  const counts = times.window({ size: 1000, allowedLateness: 5000, late }).count()
  const early = times.window({ uid: "early", size: 3_600_000, earlyResults: 100 }).count()
  const expired = times.process(
    { brief: hf.value(hf.string, { ttl: { ms: 500 } }), kept: hf.value(hf.string) },
    (text, { brief, kept }, context) => {
      if (text !== "100") return
      brief.set(text)
      kept.set(text)
      context.setTimer({ time: context.processingTime + 3000, processingTime: true })
    },
    { onTimer: (_, { brief, kept }) => `timer ${brief.get()} ${kept.get()}`, close: () => got.push("closed") },
  )
  const lines = expired.union(
    counts.map(({ start, value }) => `window ${start - base} ${value}`),
    counts.side(late).map((text) => `late ${text}`),
    early.map(({ value }) => `early ${value}`),
  )
  const job = lines.forEach((values) => void got.push(...values)).job({ name: unique(), checkpointInterval: 200 })
  const stopped = assert.rejects(run(job, { signal: stop.signal }), { reason: "STOPPED", exitStatus: 1 })
  async function produce(values: string[], ...awaited: string[]) {
    await write(kafka, values)
    await until(() => awaited.every((line) => got.includes(line)))
  }
  try {
    await produce(["100", "2500"], "window 0 1", "early 2", "timer undefined 100")
    await produce(["200", "9000"], "window 0 2", "window 2000 1", "early 4")
    await produce(["300"], "late 300")
  } finally {
    stop.abort()
    await stopped
  }
  const want = ["window 0 1", "window 0 2", "window 2000 1", "late 300", "timer undefined 100", "closed"]
  assertSame(
    got.filter((line) => !line.startsWith("early")),
    want,
  )
})

type Event = { key: string; at: number; n: number }
const events = (from: Topic, options: { stop?: "latest"; quiet?: number } = {}) =>
  hf
    .fromKafka({
      ...from,
      start: "earliest",
      stop: options.stop,
      format: hf.json<Event>(),
      eventTime: { timestamp: (event) => event.at, outOfOrderness: 0, idle: 100, quiet: options.quiet ?? "never" },
    })
    .keyBy((event) => event.key)

test("dead letters have the record, the window or the pair", async () => {
  const [input, dead] = [topic(), topic()]
  const bad = [
    { key: 7, at: 1, n: 1 },
    { key: "a", n: 1 },
    { key: "a", at: 2, n: "4" },
  ]
  await write(input, [{ key: "a", at: 5, n: 0 }, ...bad, { key: "a", at: 15, n: 2 }])
  const keyed = events(input, { stop: "latest" })
  const sums = keyed.window({ size: 10 }).sum((event) => event.n)
  const counted = keyed.process({}, ({ n }) => (typeof n === "number" ? n : undefined)).keyBy(() => "a")
  const pairs = counted.join(counted, { window: { size: 10 } })
  const divided = sums.map(({ value }) => 100n / BigInt(value)).union(pairs.map(({ left }) => 10n / BigInt(left)))
  assertSame(await results(divided, { onRecordError: { ...dead, guarantee: "exactly-once" } }), [50n, 5n])
  const format = ({ headers, value }: hf.KafkaMessage) => [
    String(headers.find(([name]) => name.endsWith(".unit"))?.[1]),
    JSON.parse(String(value)),
  ]
  await during(hf.fromKafka({ ...dead, start: "earliest", format }), async (letters) => {
    await until(() => letters.length >= 5)
    assertSame(letters, [
      ...bad.map((record) => ["record", record]),
      ["window", { key: "a", window: { start: 0, end: 10 }, result: 0 }],
      ["pair", { key: "a", window: { start: 0, end: 10 }, left: 0, right: 0 }],
    ])
  })
})

test("a version with other windows is refused", async () => {
  const [input, name] = [topic(), unique()]
  await write(input, [
    { key: "a", at: 1, n: 100 },
    { key: "a", at: 11, n: 200 },
  ])
  const windows = (size: number) => events(input).window({ size })
  await during(
    windows(10).sum((event) => event.n),
    async (sums) => {
      await until(() => sums.length === 1)
      for (const [release, other] of [windows(50).sum((event) => event.n), windows(10).max((event) => event.n)].entries()) {
        const job = other.forEach(() => {}).job({ name, checkpointInterval: 200 })
        await assert.rejects(run(job, { env: { ...process.env, HOLDFAST_RELEASE: `v${release}` } }), {
          reason: "STATE_INCOMPATIBLE",
        })
      }
      await write(input, [
        { key: "a", at: 12, n: 50 },
        { key: "a", at: 99, n: 0 },
      ])
      await until(() => sums.some(({ value }) => value === 250))
    },
    name,
  )
})

test("a version that renames a field of a row in state is refused", async () => {
  const [input, name] = [topic(), unique()]
  await write(input, [{ key: "a", at: 1, n: 5 }])
  const totals = (field: string) =>
    events(input).process({ line: hf.value(hf.row({ [field]: hf.optional(hf.integer) })) }, (event, { line }) => {
      const total = (line.get()?.[field] ?? 0) + event.n
      line.set({ [field]: total })
      return total
    })
  await during(
    totals("qty"),
    async (got) => {
      await until(() => got.includes(5))
      const job = totals("quantity")
        .forEach(() => {})
        .job({ name, checkpointInterval: 200 })
      await assert.rejects(run(job, { env: { ...process.env, HOLDFAST_RELEASE: "v2" } }), {
        reason: "NON_RESTORED_STATE",
        message: /"qty" is no longer read, and "quantity" is new/,
      })
    },
    name,
  )
})

test("records that come after a pause revise their session", async () => {
  const input = topic()
  await during(events(input, { quiet: 100 }).window({ gap: 10 }).count(), async (got) => {
    for (const at of [1, 2]) {
      await write(input, [{ key: "a", at, n: 1 }])
      await until(() => got.length === at)
    }
    assert.deepEqual(got, [
      { key: "a", start: 1, end: 11, value: 1 },
      { key: "a", start: 1, end: 12, value: 2, revision: true, replaces: [{ start: 1, end: 11 }] },
    ])
  })
})

test("early results of a day reach Kafka", async () => {
  const [input, output, at, day] = [topic(), topic(), Date.now(), 86_400_000]
  await write(input, [{ key: "a", at, n: 1 }])
  const counts = events(input)
    .window({ size: day, offset: at % day, earlyResults: 100 })
    .count()
  counts.toKafka({ ...output, guarantee: "exactly-once" }, ({ key, value }) => `${key} ${value}`)
  await during(counts, () =>
    during(hf.fromKafka({ ...output, start: "earliest" }), (lines) => until(() => lines.includes("a 1"))),
  )
})

test("a table is read from its beginning, and first at every start", async () => {
  const [input, table, name] = [topic(), topic(), unique()]
  for (const count of [1, 300]) {
    const last = `k${count - 1}`
    await write(
      table,
      Array.from({ length: count }, (_, n) => `k${n}`),
    )
    await write(input, [{ key: last, at: 1, n: 0 }])
    const rows = hf.fromKafka({ ...table, uid: "rows", format: ({ value }) => sleep(2, String(value)) }) // stands for a larger table
    await during(
      events(input).leftJoin(rows.keyBy(String), { table: "newest" }),
      async (pairs) => {
        await until(() => pairs.some(({ key }) => key === last))
        assert.equal(pairs.find(({ key }) => key === last)?.right, last)
      },
      name,
    )
  }
})
