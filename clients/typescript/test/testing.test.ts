import assert from "node:assert/strict"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"
import { assertSame, cases } from "./cases.js"

for (const [name, { stream, want, options }] of Object.entries(cases)) {
  test(name, async () => {
    const got: unknown[] = []
    const run = await TestRun.start(
      stream()
        .forEach((values) => void got.push(...values))
        .job({ name: "case", ...options }),
    )
    await run.end()
    assertSame(got, want)
  })
}

const kafka = { bootstrapServers: "unused", topics: "topic" }
const words = () => hf.fromKafka(kafka).keyBy((word) => word[0] ?? "")
const start = <T>(stream: hf.Stream<T>, options: Partial<hf.JobOptions> = {}) =>
  TestRun.start(stream.toKafka(kafka).job({ name: "test", ...options }))
async function answers(run: TestRun, ...records: (string | hf.KafkaRecord)[]) {
  await run.send(records)
  return run.written().map(({ value }) => value)
}

test("a window closes with the watermark, fires again within its lateness, and then gives records to the late output", async () => {
  const late = hf.sideOutput<string>()
  const counts = words().window({ size: 1000, allowedLateness: 500, late }).count()
  const run = await start(counts.map(({ value }) => `count ${value}`).union(counts.side(late)))
  await run.advance({ watermark: 998 })
  assert.deepEqual(await answers(run, { value: "a", timestamp: 1 }), [])
  await run.advance({ watermark: 999 })
  assert.deepEqual(run.written(), [{ key: undefined, value: "count 1", timestamp: 999 }])
  assert.deepEqual(await answers(run, { value: "a2", timestamp: 2 }), ["count 2"])
  await run.advance({ watermark: 1499 })
  assert.deepEqual(await answers(run, { value: "a3", timestamp: 3 }), ["a3"])
})

test("values, elements and entries expire one by one, unless reading refreshes them", async () => {
  const [ttl, refreshed] = [{ ttl: { ms: 100 } }, { ttl: { ms: 100, refreshOnRead: true } }]
  for (const [options, want] of [
    [ttl, "undefined||"],
    [refreshed, "a2|a1,a2|a1,1,a2,1"],
  ] as const) {
    const states = {
      last: hf.value(hf.string, options),
      all: hf.list(hf.string, options),
      seen: hf.map(hf.string, hf.integer, options),
    }
    const run = await start(
      words().process(states, (word, { last, all, seen }) => {
        if (word === "a") return `${last.get()}|${all.get()}|${seen.entries()}`
        last.set(word)
        all.add(word)
        return void seen.set(word, 1)
      }),
    )
    await run.send(["a1"])
    await run.advance({ clock: 50 })
    await run.send(["a2"])
    await run.advance({ clock: 99 })
    assert.deepEqual(await answers(run, "a"), ["a2|a1,a2|a1,1,a2,1"])
    await run.advance({ clock: 100 })
    assert.deepEqual(await answers(run, "a"), [options === ttl ? "a2|a2|a2,1" : want])
    await run.advance({ clock: 150 })
    assert.deepEqual(await answers(run, "a"), [want])
  }
})

test("a timer of the clock fires by the clock", async () => {
  const onTimer = (timer: hf.Timer) => `${timer.time} ${timer.processingTime}`
  const run = await start(
    words().process({}, (_, __, c) => c.setTimer({ time: c.processingTime + 10, processingTime: true }), { onTimer }),
  )
  await run.send(["a"])
  await run.advance({ watermark: 1000, clock: 9 })
  assert.deepEqual(await answers(run), [])
  await run.advance({ clock: 10 })
  assert.deepEqual(await answers(run), ["10 true"])
})

test("operator state comes back after a restart, with what snapshot added", async () => {
  const log: string[] = []
  const states = { seen: hf.operatorList(hf.string), rules: hf.broadcastMap(hf.string, hf.boolean) }
  const f = (word: string, { seen, rules }: hf.States<typeof states>) => {
    seen.add(word)
    rules.set(word, true)
    return `${seen.get()}|${rules.entries()}`
  }
  const run = await start(
    hf.fromKafka(kafka).process(states, f, {
      open: (_, { subtask }) => log.push(`open ${subtask.restored}`),
      snapshot: ({ seen }) => seen.add("cut"),
      close: () => log.push("close"),
    }),
  )
  await answers(run, "b")
  await run.restart()
  assert.deepEqual(await answers(run, "a"), ["b,cut,a|a,true,b,true"])
  assert.deepEqual(log, ["open false", "close", "open true"])
})

test("a format sees the whole record, and may leave it out", async () => {
  const format = ({ key, value, headers, timestamp, topic }: hf.KafkaMessage) =>
    value
      ? `${key} ${value} ${JSON.stringify(headers.map(([name, data]) => [name, data && String(data)]))} ${timestamp} ${topic}`
      : undefined
  const run = await start(hf.fromKafka({ ...kafka, format }))
  const record: hf.KafkaRecord = {
    key: "k",
    value: "v",
    timestamp: 7,
    headers: [
      ["h", "1"],
      ["none", null],
    ],
  }
  assert.deepEqual(await answers(run, { value: null }, record), ['k v [["h","1"],["none",null]] 7 topic'])
})

test("what is put out is what it was at that moment, and get gives a copy", async () => {
  const run = await start(
    words().process({ cart: hf.value(hf.json<string[]>()) }, (word, { cart }) => {
      const items = [...(cart.get() ?? []), word]
      cart.set(items)
      items.push("not set")
      cart.get()?.push("not set")
      return cart.get()
    }),
  )
  assert.deepEqual(await answers(run, "a1", "a2"), ['["a1"]', '["a1","a2"]'])
})

test("records that come after a pause revise their windows", async () => {
  const [tumbling, sessions] = [words().window({ size: 10 }).count(), words().window({ gap: 10 }).count()]
  for (const [windows, first, revised] of [
    [tumbling, { start: 0, end: 10 }, { start: 0, end: 10, replaces: [] }],
    [sessions, { start: 1, end: 11 }, { start: 1, end: 12, replaces: [{ start: 1, end: 11 }] }],
  ] as const) {
    const run = await start(windows.withRevisions())
    await run.send([{ value: "a", timestamp: 1 }])
    await run.advance({ idleUntil: 50 })
    await run.send([{ value: "a", timestamp: 2 }])
    await run.advance({ watermark: 50 })
    const results = await answers(run, { value: "a", timestamp: 3 })
    assert.deepEqual(
      results.map((text) => JSON.parse(text ?? "")),
      [
        { key: "a", value: 1, ...first },
        { key: "a", value: 2, revision: true, ...revised },
      ],
    )
  }
})

test("in strict time a timer for a past time waits for the next watermark", async () => {
  const timers = words().process({}, (_, __, c) => c.setTimer({ time: 55 }), { onTimer: (_, __, c) => `at ${c.watermark}` })
  const run = await start(timers, { strictTime: true })
  await run.advance({ watermark: 106 })
  assert.deepEqual(await answers(run, "a", "a"), [])
  await run.advance({ watermark: 107 })
  assert.deepEqual(await answers(run), ["at 107"])
  await assert.rejects(run.advance({ idleUntil: 200 }), /only records move event time/)
})

test("timers that keep setting new ones let the input end", async () => {
  const next = (timer: hf.Timer, _: unknown, c: hf.Context<string>) => c.setTimer({ time: timer.time + 1 }) ?? "fired"
  const run = await start(words().process({}, (_, __, c) => c.setTimer({ time: 1 }), { onTimer: next }))
  await run.send(["a"])
  await run.end()
  assert.equal(run.written().length, 1001)
})

test("a policy covers its operator and no other", async () => {
  const numbers = () => hf.fromKafka(kafka).map((text) => BigInt(text), { onRecordError: "skip" })
  const run = await start(numbers().map((n) => String(6n / n)))
  assert.deepEqual(await answers(run, "x", "3"), ["2"])
  assert.match(String(run.failures), /Cannot convert x/)
  await assert.rejects(run.send(["0"]), /Division by zero/)
  const written = await TestRun.start(
    numbers()
      .toKafka(kafka, (n) => String(6n / n))
      .job({ name: "test" }),
  )
  await assert.rejects(written.send(["0"]), /Division by zero/)
})

test("a retry ends at its timeout, and is never skipped", async () => {
  const onRecordError = hf.retry({ timeout: 1000 })
  const run = await start(
    hf.fromKafka(kafka).map((text) => String(BigInt(text)), { onRecordError }),
    { onRecordError: "skip" },
  )
  await assert.rejects(run.send(["x"]), /Cannot convert x/)
})

test("the helper says when only a cluster can undo a record", async () => {
  const seen = words().process({ last: hf.value(hf.string) }, (word, { last }) => last.set(word) ?? word)
  const run = await start(seen.map((word) => String(BigInt(word)), { onRecordError: "skip" }))
  await assert.rejects(run.send(["x"]), /needs a cluster/)
})

test("built-in operators need a cluster", async () => {
  const longest = hf.descending((word: string) => word.length)
  const all: hf.Stream<unknown>[] = [words().distinct({ ttl: 1 }), words().window({ size: 1 }).top(1, longest)]
  for (const stream of all) await assert.rejects((await start(stream)).send(["x"]), /built into the nodes, and needs a cluster/)
  assert.throws(() => words().window({ size: 1, late: hf.sideOutput<string>() }).top(1, longest), /no output for late records/)
})

test("top names a field that it cannot sort by", async () => {
  const byLetters = hf.ascending((word: string) => [...word] as never)
  const run = await start(words().window({ size: 1 }).top(1, byLetters))
  await assert.rejects(run.send(["x"]), /\[ 'x' \] is not a field to sort by/)
})

test("a serializer that changes its value does not change that of another sink", async () => {
  const orders = hf.fromKafka({ ...kafka, format: hf.json<{ card?: string }>() })
  orders.toKafka({ ...kafka, uid: "masked" }, (order) => JSON.stringify(Object.assign(order, { card: "****" })))
  assert.deepEqual(await answers(await start(orders.map((order) => order.card)), '{"card":"1234"}'), ["1234"])
})

test("windows name what they compute, and the job its policy", () => {
  const windows = () => words().window({ size: 1 })
  const late = words().window({ size: 1, late: hf.sideOutput<string>() })
  const all: hf.Stream<unknown>[] = [windows().values(), windows().reduce((a) => a), late.max(Number), windows().count()]
  const plans = all.map((stream) => stream.print().job({ name: "plan", onRecordError: hf.retry({ timeout: 5 }) }).plan)
  assert.deepEqual(
    plans.map(({ steps }) => steps.find((step) => step.window)?.window?.aggregateKind),
    ["values", "reduce", "max", ""],
  )
  assert.deepEqual(plans[0]?.settings, {
    "execution.record-errors.action": "retry",
    "execution.record-errors.retry.timeout": "5 ms",
  })
})

const mistakes: Record<string, [() => hf.Stream<unknown>, RegExp]> = {
  "times without the option": [() => words().process({}, (_, __, context) => context.timestamp), /needs the option time/],
  "timers without onTimer": [
    () => words().process({}, (_, __, context) => context.setTimer({ time: 1 })),
    /needs the option onTimer/,
  ],
  "keyed state in open": [
    () => words().process({ n: hf.value(hf.integer) }, (word) => word, { open: ({ n }) => n.get() }),
    /the state n is available only while a record or a timer/,
  ],
  "a key of another type": [
    () =>
      hf
        .fromKafka(kafka)
        .keyBy(() => 1 as never)
        .process({}, (word) => word),
    /1 is not a well-formed string/,
  ],
  "NaN as a key": [
    () =>
      hf
        .fromKafka(kafka)
        .keyBy((text) => Number(text), { type: hf.float64 })
        .process({}, (word) => word),
    /NaN is not a key/,
  ],
  "a class on an edge": [
    () =>
      hf
        .fromKafka(kafka)
        .map(() => /a/)
        .rebalance()
        .map(String),
    /name its class/,
  ],
  "a value above a message": [() => hf.fromKafka(kafka).map(() => "x".repeat(5 << 20)), /5242880 bytes, but the limit is/],
  "a time that is none": [
    () => hf.fromKafka({ ...kafka, eventTime: { timestamp: (text) => new Date(text) } }),
    /Invalid Date is not/,
  ],
  "a negative window": [() => words().window({ size: -1 }).count(), /-1 is not a duration/],
  "two sources of one uid": [() => hf.fromKafka(kafka).union(hf.fromKafka(kafka)), /two operators have the uid "source"/],
}
for (const [name, [stream, message]] of Object.entries(mistakes)) {
  test(`refused: ${name}`, () => assert.rejects(async () => (await start(stream())).send(["a"]), message))
}

test("functions without state share a step, and a job has every sink that is connected", () => {
  const counts = hf
    .fromKafka(kafka)
    .map(String)
    .filter(Boolean)
    .keyBy(String)
    .process({ count: hf.value(hf.integer) }, (word) => word)
    .map(String)
  counts.toKafka(kafka)
  const { steps } = counts.print().job({ name: "plan" }).plan
  assert.deepEqual(
    steps.map((step) => step.uid),
    ["source", "source-functions", "process", "sink", "for-each"],
  )
})

/** Never called: the compiler checks it. */
export function types(): hf.Stream<number> {
  // @ts-expect-error a key that is no string needs its type
  hf.fromKafka(kafka).keyBy((word) => word.length)
  // @ts-expect-error the function puts out numbers
  hf.operator({ uid: "u", takes: hf.string, gives: hf.string }, {}, (word) => word.length)
  const orders = hf.fromKafka({ ...kafka, format: hf.json<{ at: number }>(), eventTime: { timestamp: (order) => order.at } })
  return orders.keyBy(String).process({ count: hf.value(hf.integer) }, async (order, { count }) => {
    // @ts-expect-error the state has numbers
    count.set("1")
    return order.at ? count.get() : undefined
  })
}

test("operators without uids are named after what they do, and the first of a kind keeps the default", () => {
  const days = words().window({ size: 86_400_000 }).count()
  const visits = days.keyBy((day) => day.key)
  const sessions = visits.window({ gap: 90_000 }).sum((day) => day.value)
  days.toKafka(kafka)
  const sink = sessions.toFiles({ path: "out/Long Sessions", format: hf.jsonLines() })
  for (const _ of ["once", "again"]) {
    const uids = sink.job({ name: "plan" }).plan.steps.map((step) => step.uid)
    assert.deepEqual(uids.slice(2), [
      "window",
      "window-functions",
      "window-gap-90s-sum",
      "window-gap-90s-sum-functions",
      "sink",
      "sink-long-sessions",
    ])
  }
  visits.window({ size: 86_400_000 }).count().print()
  assert.throws(() => sink.job({ name: "plan" }), /two operators have the uid "window"/)
})

test("a test reads the state of a key", async () => {
  const states = { last: hf.value(hf.string, { ttl: { ms: 10 } }), all: hf.list(hf.string), sizes: hf.map(hf.string, hf.integer) }
  const run = await start(
    words().process(states, (word, { last, all, sizes }) => {
      last.set(word)
      all.add(word)
      sizes.set(word, word.length)
    }),
  )
  await run.send(["a", "ab"])
  const of = (key: string) => Object.keys(states).map((name) => run.state("process", name, key))
  assert.deepEqual(of("a"), ["ab", ["a", "ab"], new Map(Object.entries({ a: 1, ab: 2 }))])
  assert.deepEqual(of("b"), [undefined, [], new Map()])
  await run.advance({ clock: 10 })
  assert.equal(run.state("process", "last", "a"), undefined)
  assert.throws(() => run.state("process", "lats", "a"), /it has last, all, sizes/)
})

test("a window join emits its pairs again within its lateness", async () => {
  const keyed = (topics: string) => hf.fromKafka({ ...kafka, topics, uid: topics }).keyBy((word) => word[0] ?? "")
  const pairs = keyed("source").leftJoin(keyed("right"), { window: { size: 10 }, allowedLateness: 5 })
  const run = await start(pairs.map(({ left, right }) => `${left}+${right}`))
  await run.send([{ value: "a1", timestamp: 1 }])
  await run.advance({ watermark: 9 })
  await run.send([{ value: "a2", timestamp: 2 }], "right")
  await run.advance({ watermark: 14 })
  await run.send([{ value: "a3", timestamp: 3 }], "right")
  const values = (records: { value?: string }[]) => records.map(({ value }) => value)
  assert.deepEqual([values(run.written()), values(run.standing())], [["a1+undefined", "a1+a2"], ["a1+a2"]])
})

test("startNewChain gives a function a step of its own", () => {
  const { steps } = hf.fromKafka(kafka).map(String).map(String, { startNewChain: true }).toKafka(kafka).job({ name: "plan" }).plan
  assert.deepEqual(
    steps.map((step) => step.newChain),
    [false, false, true, false],
  )
})
