// Asynchronous calls, their cache, and the function of a committed sink.
import assert from "node:assert/strict"
import { test } from "node:test"
import { setImmediate as turn } from "node:timers/promises"
import * as hf from "holdfast"
import { Cells, column } from "../dist/columns.js"
import { committedWork, Receiver } from "../dist/committed.js"
import { Call, CallKind, DeliverRequest, DeliverResponse } from "../dist/generated/simple.js"
import { Instance, type Work } from "../dist/instance.js"

const never = () => new Promise<never>(() => {})

/** Gives the values to the step of `mapAsync` in one call. */
async function call<T>(values: T[], f: hf.AsyncFunction<T, unknown>, options: hf.AsyncOptions) {
  const { works } = hf.fromValues(values).mapAsync(f, options).print().job({ name: "test" })
  const records = { count: values.length, values: column(values.map((value) => JSON.stringify(value))) }
  const [answer] = await new Instance(works[2] as Work).answer(Call.fromPartial({ kind: CallKind.RECORDS, records }))
  const [output] = answer?.outputs ?? []
  const results = output?.causes.map((cause, row) => `${cause}:${new Cells(output.records?.values).bytes(row)}`)
  return { results, failure: answer?.failure }
}

test("a free place goes to the next value, and results keep their order", async () => {
  const ended: number[] = []
  const f = async (turns: number) => {
    for (let i = 0; i < turns; i++) await turn()
    return ended.push(turns)
  }
  assert.deepEqual((await call([9, 3, 2, 1], f, { capacity: 2 })).results, ["0:4", "1:1", "2:2", "3:3"])
})

test("each try gets the original value, until the retries are used up or declined", async () => {
  const tried = async (options: hf.AsyncOptions) => {
    let tries = 0
    const f = async (list: number[]) => (list.push(++tries) && tries < 3 ? assert.fail(`try ${tries}`) : String(list))
    const { results, failure } = await call([[0]], f, { backoff: 0, ...options })
    return failure?.message ?? results?.[0]
  }
  assert.equal(await tried({ retries: 2 }), "0:0,3")
  assert.equal(await tried({ retries: 1 }), "try 2")
  assert.equal(await tried({ retries: 2, retryIf: () => false }), "try 1")
})

test("a timeout fails its record, even if the function ignores the signal", async () => {
  const { failure } = await call([0, 1, 2], async (n) => (n === 1 ? never() : n), { timeout: 1 })
  assert.deepEqual([failure?.record, failure?.exception], [1, "TimeoutError"])
  await assert.rejects(call([], never, { timeout: Infinity }), /as timeout must be/)
})

test("a failure aborts the other calls, and starts no more", async () => {
  const signals: AbortSignal[] = []
  const { failure } = await call([0, 1, 2], (n, signal) => (signals.push(signal) && n ? assert.fail("no") : never()), {
    capacity: 2,
  })
  assert.deepEqual([failure?.record, failure?.message, signals.length, signals[0]?.aborted], [1, "no", 2, true])
})

test("a cache shares requests, and drops the least recently used and the expired", async (t) => {
  let [now, loaded] = [0, ""]
  t.mock.method(performance, "now", () => now)
  const load = async (key: string) => {
    loaded += key
    return [key]
  }
  const find = hf.cached(load, { ttl: 10, size: 2 })
  const [first, second] = await Promise.all([find("a"), find("a")])
  first.push("changed")
  assert.deepEqual(second, ["a"])
  for (const key of "bacab") await find(key)
  now = 10
  await find("b")
  assert.equal(loaded, "abcbb")
})

test("a cache forgets a request that fails or hangs", async () => {
  const [answers, control] = [[Promise.reject(new Error("away")), never(), Promise.resolve(7)], new AbortController()]
  const find = hf.cached(async () => answers.shift(), { ttl: 1e9 })
  await assert.rejects(find("a"), /away/)
  void find("a", control.signal)
  control.abort()
  assert.equal(await find("a"), 7)
})

test("a batch that comes again waits for the call that still has it", async () => {
  const events: string[] = []
  const f = async ({ values, valueIds, signal, reject }: hf.Committed<string>) => {
    events.push(`${values} ${valueIds}`)
    await turn().then(turn)
    events.push(`aborted: ${signal.aborted}`)
    reject(1, "rude")
  }
  const receiver = new Receiver(committedWork(f, hf.string), assert.fail)
  const batch = DeliverResponse.fromPartial({ id: "x", records: { values: column(["a", "b"]), offsets: [0n, 2n] } })
  void receiver.answer(DeliverResponse.encode(batch).finish())
  await turn()
  receiver.abort()
  const { rejections } = DeliverRequest.decode(await receiver.answer(DeliverResponse.encode(batch).finish()))
  assert.deepEqual(events, ["a,b x/0,x/2", "aborted: true", "a,b x/0,x/2", "aborted: false"])
  assert.deepEqual(rejections, [{ index: 1, reason: "rude" }])
})

test("a page that would be read again for ever suspends the job", async () => {
  const suspends = async (page: hf.Page<number>) => {
    const source = hf.fromCursor({ read: () => page })
    const { works } = source.print().job({ name: "test" })
    const poll = { split: "all", cursor: Buffer.from("same"), limit: 1 }
    const [answer] = await new Instance(works[0] as Work).answer(Call.fromPartial({ kind: CallKind.POLL, poll }))
    return answer?.failure?.unreadable ?? false
  }
  assert.equal(await suspends({ values: [1] }), true)
  assert.equal(await suspends({ values: [1], cursor: "same" }), true)
  assert.equal(await suspends({ values: [1], cursor: "next" }), false)
  assert.equal(await suspends({ values: [1], end: true }), false)
  assert.equal(await suspends({ values: [] }), false)
})

test("the changes of undone calls leave operator state", async () => {
  const states = { seen: hf.operatorList(hf.string), last: hf.broadcastMap(hf.string, hf.string) }
  const record = (at: Instance) => {
    const [{ seen, last }, value] = [at.states as hf.States<typeof states>, at.cells.values.read(hf.string, at.row)]
    if (value === "clear") for (const state of [seen, last]) state.clear()
    seen.add(value)
    last.set("last", value)
    last.set(value, "seen")
    return undefined
  }
  const instance = new Instance({ states, record })
  await instance.execute(Call.fromPartial({ kind: CallKind.OPEN, open: {} }))
  const calls = [
    ["a", 1n, 0],
    ["b", 2n, 0],
    ["clear", 2n, 0],
    ["c", 3n, 2],
    ["d", 4n, 0],
  ] as const
  for (const [value, round, undoneCalls] of calls) {
    await instance.execute(
      Call.fromPartial({ kind: CallKind.RECORDS, records: { count: 1, values: column([value]) }, round, undoneCalls }),
    )
  }
  await instance.execute(Call.fromPartial({ kind: CallKind.SNAPSHOT, undoneCalls: 1 }))
  const { seen, last } = instance.states as hf.States<typeof states>
  assert.deepEqual([seen.get(), last.entries().join(" ")], [["a", "c"], "a,seen c,seen last,c"])
})
