import assert from "node:assert/strict"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"

const kafka = { bootstrapServers: "unused", topics: "topic" }
const words = (uid = "source") => hf.fromKafka({ ...kafka, uid }).keyBy((word) => word[0] ?? "")
const counts = (options = {}) =>
  words()
    .window({ size: 1000, ...options })
    .count()
const sums = (rows: ReturnType<typeof counts>, windows: hf.Windows = { size: 60_000 }) =>
  rows
    .keyBy(({ key }) => key)
    .window({ ...windows, uid: "sums" })
    .sum(({ value }) => value)
    .map(({ key, start, end, value }) => `${key} ${start}-${end} ${value}`)

/** Runs a stream into the sink "sink", and its final results into "once". */
async function start(stream: hf.Stream<string>, options: Partial<hf.JobOptions> = {}, longestWait = 0) {
  stream.final({ longestWait }).toKafka({ ...kafka, uid: "once" })
  const run = await TestRun.start(
    stream
      .withRevisions()
      .toKafka(kafka)
      .job({ name: "test", ...options }),
  )
  const values = (records: { value?: string }[]) => records.map(({ value }) => value)
  return {
    run,
    send: (value: string, timestamp: number, to?: string) => run.send([{ value, timestamp }], to),
    standing: () => values(run.standing()),
    final: () => values(run.written("once")),
  }
}

for (const strictTime of [false, true]) {
  test(`a later window waits for the lateness of the first, strict time ${strictTime}`, async () => {
    const { run, send, standing, final } = await start(sums(counts({ allowedLateness: 5000 })), { strictTime })
    await send("a", 59_000)
    await run.advance({ watermark: 63_000 })
    await send("a", 59_500)
    await send("b", 59_500)
    assert.deepEqual([standing(), final()], [["a 0-60000 2", "b 0-60000 1"], []])
    await run.advance({ watermark: 65_000 })
    assert.deepEqual(final(), ["a 0-60000 2", "b 0-60000 1"])
  })
}

test("a session splits when the value that held it together is withdrawn", async () => {
  const single = counts().filter(({ value }) => value === 1)
  const { run, send, standing, final } = await start(sums(single, { gap: 1500 }))
  for (const time of [0, 1000, 2000]) await send("a", time)
  await run.advance({ idleUntil: 60_000 })
  assert.deepEqual(standing(), ["a 999-4499 3"])
  await send("a", 1001)
  await run.end()
  assert.deepEqual(standing(), ["a 999-2499 1", "a 2999-4499 1"])
  assert.deepEqual(final(), standing())
})

test("a late partner withdraws the result without one", async () => {
  const joined = words().leftJoin(words("payments"), { between: [0, 1000] })
  const { run, send, standing, final } = await start(joined.map(({ left, right }) => `${left} ${right}`))
  await send("a", 100)
  await send("b", 100)
  await run.advance({ idleUntil: 5000 })
  await send("a paid", 500, "payments")
  assert.deepEqual([standing(), final()], [["b undefined", "a a paid"], []])
  await run.advance({ watermark: 5000 })
  assert.deepEqual(final(), ["a a paid", "b undefined"])
})

for (const how of [{ between: [0, 1000] as [number, number] }, { window: { size: 1000 } }]) {
  test(`a full join withdraws on both sides: ${Object.keys(how)}`, async () => {
    const joined = words().fullJoin(words("rates"), how)
    const { run, send, final } = await start(joined.map(({ left, right }) => `${left} ${right}`))
    await send("a1", 100)
    await send("b2", 600, "rates")
    await send("c2", 700, "rates")
    await run.advance({ idleUntil: 5000 })
    await send("a2", 500, "rates")
    await send("b1", 100)
    await run.end()
    assert.deepEqual(final().sort(), ["a1 a2", "b1 b2", "undefined c2"])
  })
}

test("an as-of join is revised by a row that comes later", async () => {
  const joined = words().join(words("rates"), { table: "as-of" })
  const { run, send, final } = await start(joined.map(({ left, right }) => `${left} ${right}`))
  await send("a=1", 1, "rates")
  await send("a1", 100)
  await send("a2", 300)
  await run.advance({ idleUntil: 5000 })
  await send("a=2", 200, "rates")
  await run.end()
  assert.deepEqual(final(), ["a1 a=1", "a2 a=2"])
})

test("the longest wait passes a value on, and then its change", async () => {
  const { run, send, final } = await start(sums(counts(), { size: 1000 }), {}, 60_000)
  await send("a", 100)
  await run.advance({ idleUntil: 5000 })
  await run.advance({ clock: 59_000 })
  assert.deepEqual(final(), [])
  await run.advance({ clock: 60_000 })
  await send("a", 200)
  await run.end()
  assert.deepEqual(final(), ["a 0-1000 1", "a 0-1000 2"])
})

test("files get each result once", async () => {
  const rows = counts().map(({ value }) => `${value}`)
  const run = await TestRun.start(rows.toFiles({ path: "unused", format: hf.textLines() }).job({ name: "test" }))
  await run.send([{ value: "a", timestamp: 100 }])
  await run.advance({ idleUntil: 5000 })
  await run.send([{ value: "a", timestamp: 200 }])
  await run.end()
  assert.deepEqual(
    run.written().map(({ value }) => value),
    ['"2"'],
  )
})

type Counts = ReturnType<typeof counts>
const byKey = (rows: Counts) => rows.keyBy(({ key }) => key)
const consumers: Record<string, (rows: Counts) => hf.Stream<{ value: number }>> = {
  "a keyed function": (rows) => byKey(rows).process({}, (row) => row),
  "an asynchronous call": (rows) => rows.mapAsync(async (row) => row),
  "a count window": (rows) =>
    byKey(rows)
      .window({ count: 1 })
      .sum(({ value }) => value),
}

for (const [name, consume] of Object.entries(consumers)) {
  const startWith = (rows: Counts) => start(consume(rows).map(({ value }) => `${value}`))

  for (const revisions of [false, true]) {
    test(`${name} gets ${revisions ? "each version if it asks" : "each result once"}`, async () => {
      const rows = revisions ? counts().withRevisions() : counts()
      const { run, send, standing } = await startWith(rows.filter(Boolean).rebalance().filter(Boolean))
      await send("a", 100)
      await run.advance({ idleUntil: 5000 })
      await send("a", 200)
      await run.advance({ watermark: 999 })
      assert.deepEqual(standing(), revisions ? ["1", "2"] : ["2"])
    })
  }

  test(`${name} gets results within the lateness at once`, async () => {
    const { run, send, standing } = await startWith(counts({ allowedLateness: 5000 }))
    await send("a", 100)
    await run.advance({ watermark: 999 })
    await send("a", 200)
    assert.deepEqual(standing(), ["1", "2"])
  })
}

test("the clock ends no wait of a keyed function", async () => {
  const { run, send, standing } = await start(byKey(counts()).process({}, (row) => `${row.start}`))
  await send("a", 1100)
  await run.advance({ idleUntil: 5000 })
  await run.advance({ clock: 3_600_000 })
  await send("a", 100)
  assert.deepEqual(standing(), [])
  await run.advance({ watermark: 2000 })
  assert.deepEqual(standing(), ["0", "1000"])
})

test("a pause gives a topic no result, and fires no timer", async () => {
  const alarms = words().process({}, (_word, _states, context) => context.setTimer({ time: 500 }), { onTimer: () => "alarm" })
  for (const [stream, result] of [
    [counts().map(({ value }) => `${value}`), "2"],
    [alarms, "alarm"],
  ] as const) {
    const run = await TestRun.start(stream.toKafka(kafka).job({ name: "test" }))
    await run.send([{ value: "a", timestamp: 100 }])
    await run.advance({ idleUntil: 5000 })
    await run.send([{ value: "a", timestamp: 200 }])
    assert.deepEqual(run.written(), [])
    await run.advance({ watermark: 999 })
    assert.deepEqual(
      run.written().map(({ value }) => value),
      [result],
    )
  }
})

test("timers after final wait for the data, or for the longest wait", async () => {
  const keyed = hf.fromKafka(kafka).final({ uid: "waits", longestWait: 60_000 }).keyBy(String)
  const alarms = keyed.process({}, (_word, _states, context) => context.setTimer({ time: context.timestamp + 1000 }), {
    onTimer: (_timer, _states, { key }) => key,
  })
  const { run, send, standing } = await start(alarms)
  await send("a", 100)
  await send("b", 200)
  await run.advance({ idleUntil: 5000 })
  await run.advance({ watermark: 1100, clock: 60_000 })
  assert.deepEqual(standing(), ["a"])
  await run.advance({ clock: 61_000 })
  assert.deepEqual(standing(), ["a", "b"])
})

for (const strictTime of [false, true]) {
  test(`a record that may belong to an expired session, strict time ${strictTime}`, async () => {
    const sessions = words().window({ gap: 100 }).count()
    const { run, send, standing } = await start(
      sessions.map(({ key, start, end }) => `${key} ${start}-${end}`),
      { strictTime },
    )
    await send("a", 0)
    await send("b", 90)
    await run.advance({ watermark: 160 })
    await send("a", 80)
    await send("b", 50)
    await run.end()
    assert.deepEqual(standing(), strictTime ? ["a 0-100", "a 80-180", "b 50-190"] : ["a 0-100", "b 90-190"])
  })
}
