// cluster.js SERVERS TOPIC - tests against the nodes of HOLDFAST_ADDRESS and an empty topic, from integration/e2e/typescript.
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
  const [kafka, base] = [{ bootstrapServers: process.argv[2] ?? "", topics: process.argv[3] ?? "" }, Date.UTC(2024, 0)]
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
    await run(
      hf
        .fromValues(values)
        .toKafka({ ...kafka, guarantee: "at-least-once" })
        .job({ name: unique(), checkpointInterval: 200 }),
    )
    for (let tries = 0; !awaited.every((line) => got.includes(line)); tries++) {
      assert.ok(tries < 2000, `${awaited} has not come, only ${got}`)
      await sleep(50)
    }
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
