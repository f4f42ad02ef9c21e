// Jobs with known results. The test helper and a real node must both give them.
import assert from "node:assert/strict"
import { setImmediate as later } from "node:timers/promises"
import * as hf from "holdfast"

export interface Case {
  stream(): hf.Stream<unknown>
  /** In any order. */
  want: unknown[]
  options?: Partial<hf.JobOptions>
}

type Event = { user: string; at: number; n: number }
const events = (rows: [string, number, number?][], uid?: string) =>
  hf.fromValues(
    rows.map(([user, at, n = 1]): Event => ({ user, at, n })),
    { uid, eventTime: { timestamp: (event) => event.at, outOfOrderness: 60_000, quiet: "never" } },
  )
const byUser = (rows: [string, number, number?][], uid?: string) => events(rows, uid).keyBy((event) => event.user)
const visits = () =>
  byUser([
    ["a", 1100, 4],
    ["b", 1500, 7],
    ["a", 1000, 1],
    ["a", 2000, 2],
    ["a", 5000, 3],
  ])
const show = (results: hf.Stream<hf.WindowResult<string, unknown>>) =>
  results.map((r) => `${r.key} ${r.start}-${r.end} ${r.value}`)
const perSecond = (...values: unknown[]) =>
  ["a 1000-2000", "b 1000-2000", "a 2000-3000", "a 5000-6000"].map((w, i) => `${w} ${values[i]}`)
const orders = () =>
  byUser(
    [
      ["a", 1000, 1],
      ["b", 1000, 2],
      ["a", 9000, 3],
    ],
    "orders",
  )
const payments = () =>
  byUser(
    [
      ["a", 1500, 10],
      ["a", 2000, 20],
      ["b", 2001, 30],
      ["c", 1000, 40],
    ],
    "payments",
  )
const paired = (pairs: hf.Stream<{ key: string; left: Event; right?: Event }>) =>
  pairs.map((p) => `${p.key} ${p.left.n} ${p.right?.n}`)
const words = (text: string) => hf.fromValues(text.split(" ")).keyBy((word) => word[0] ?? "")

class Money {
  constructor(readonly cents: bigint) {}
}
const rich = [
  { at: new Date(5), big: -(2n ** 70n), tags: new Set(["a"]), by: new Map([[1, [undefined, Number.NaN, -0]]]) },
  { raw: Buffer.from([0, 255]), view: new Uint8Array([1]), price: new Money(5n), fake: { $Date: 1 }, text: "\ud800é" },
  null,
  "",
]

class Card {
  number = "1234"
}

/** Emits one object twice, and doubles it behind. */
const emittedTwice = () =>
  hf
    .fromValues([10])
    .flatMap(function* (n) {
      const one = { n }
      yield one
      yield one
    })
    .map((one) => {
      one.n *= 2
      return one.n
    })

/** A service that fails its first three calls. */
function service() {
  let failures = 3
  return <T>(value: T): T => (failures-- > 0 ? assert.fail("the service is down") : value)
}
const retried = hf.retry({ initialBackoff: 1, maxBackoff: 10, if: (error) => error instanceof assert.AssertionError })

const prices = () => hf.fromValues([null, 5, 2, null, 7].map((price, id) => ({ id, price }))).keyBy(() => "all")
const priced = (values: hf.Stream<{ id: number; price: number | null }>) => values.map(({ id, price }) => `${id}:${price}`)

export const cases: Record<string, Case> = {
  "a rolling reduce": {
    stream: () =>
      hf
        .fromValues(["a1", "b1", "a2"])
        .keyBy((word) => word[0] ?? "")
        .reduce((a, b) => a + b),
    want: ["a1", "b1", "a1a2"],
  },
  "a rolling sum skips nulls": { stream: () => priced(prices().sum("price")), want: ["0:null", "0:5", "0:7", "0:7", "0:14"] },
  "a rolling minimum": { stream: () => priced(prices().min("price")), want: ["0:null", "0:5", "0:2", "0:2", "0:2"] },
  "the value with the greatest field": {
    stream: () => priced(prices().maxBy("price")),
    want: ["0:null", "1:5", "1:5", "1:5", "4:7"],
  },
  "a window of all values": {
    stream: () =>
      show(
        events([
          ["a", 1],
          ["b", 2],
          ["c", 10],
        ])
          .windowAll({ size: 10 })
          .count(),
      ),
    want: [" 0-10 2", " 10-20 1"],
    options: { parallelism: 2 },
  },
  "a custom partitioning and a new chain lose nothing": {
    stream: () =>
      hf
        .fromValues([1, 2, 3])
        .partitionCustom((n) => n)
        .map(String)
        .map(Number, { startNewChain: true }),
    want: [1, 2, 3],
    options: { parallelism: 2 },
  },
  "a branch does not see what another one changes": {
    stream() {
      const orders = hf.fromValues([1]).map(() => ({ cards: [new Card()], tags: new Map([["a", new Set([1])]]) }))
      const masked = orders.map(({ cards: [card = new Card()], tags }) => {
        card.number = "****"
        tags.get("a")?.clear()
        return `masked ${card.number}`
      })
      return masked.union(
        orders.map(({ cards, tags }) => `whole ${cards[0]?.number} ${cards[0] instanceof Card} ${tags.get("a")?.size}`),
      )
    },
    want: ["masked ****", "whole 1234 true 1"],
  },
  "a later function changes neither state nor a side output": {
    stream() {
      const audit = hf.sideOutput<{ n: number }>()
      const sums = words("a a a").process({ sum: hf.value(hf.json<{ n: number }>()) }, function* (_, { sum }, context) {
        const next = { n: (sum.get()?.n ?? 0) + 1 }
        context.emit(audit, next)
        yield next
        sum.set(next)
        next.n = -1
      })
      const scaled = sums.map((sum) => {
        sum.n *= 100
        return sum.n
      })
      return scaled.union(sums.side(audit).map(({ n }) => n))
    },
    want: [100, 200, 300, 1, 2, 3],
  },
  "an object that is emitted twice is two values": { stream: emittedTwice, want: [20, 20] },
  "object reuse switches copies off": { stream: emittedTwice, want: [20, 40], options: { objectReuse: true } },
  "an outage is retried, and bad data is skipped": {
    stream() {
      const lookup = service()
      return hf.fromValues(["1", "x", "3"]).map((text) => lookup(BigInt(text)), { onRecordError: retried })
    },
    want: [1n, 3n],
    options: { onRecordError: "skip" },
  },
  "one result of a window fails alone": {
    stream: () =>
      byUser([
        ["a", 500, 0],
        ["a", 1500, 2],
        ["a", 2500, 4],
      ])
        .window({ size: 1000 })
        .sum((e) => e.n)
        .map(({ value }) => 100n / BigInt(value), { onRecordError: "skip" }),
    want: [50n, 25n],
  },
  "one pair of a join fails alone": {
    stream: () =>
      byUser([
        ["a", 1, 1],
        ["a", 2, 0],
        ["a", 3, 2],
      ])
        .join(byUser([["a", 0]], "rows"), { table: "newest" })
        .map(({ left }) => 100n / BigInt(left.n)),
    want: [100n, 50n],
    options: { onRecordError: "skip" },
  },
  "in strict time windows have their values as they came": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .values()
          .map((r) => ({ ...r, value: r.value.map((e) => e.n) })),
      ),
    want: perSecond("4,1", 7, 2, 3),
    options: { strictTime: true },
  },
  "in strict time merged sessions have their values as they came": {
    stream: () =>
      byUser([
        ["a", 101],
        ["a", 50],
        ["a", 73],
      ])
        .window({ gap: 50 })
        .values()
        .map((r) => r.value.map((e) => e.at)),
    want: [[101, 50, 73]],
    options: { strictTime: true },
  },
  "the results of windows go into larger ones": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .count()
          .keyBy((r) => r.key)
          .window({ uid: "larger", size: 10_000 })
          .sum((r) => r.value),
      ),
    want: ["a 0-10000 4", "b 0-10000 1"],
  },
  "a timer sees the watermark that fires it": {
    stream: () =>
      byUser([["a", 7]]).process({}, (_, __, context) => context.setTimer({ time: 7 }), {
        onTimer: ({ time }, _, { watermark }) => watermark >= time,
      }),
    want: [true],
  },
  "map, filter and flatMap, waiting or not": {
    stream: () =>
      hf
        .fromValues(["a bb", "", "ccc dd"])
        .flatMap(async (line) => line.split(" "))
        .filter((word) => later(word.length > 1))
        .map((word) => word.toUpperCase())
        .flatMap(async function* (word) {
          yield await later(word)
          yield word.length
        }),
    want: ["BB", 2, "CCC", 3, "DD", 2],
  },
  "values cross edges equal and typed": {
    stream() {
      const codec = hf.structured<unknown>(Money)
      const keyed = hf
        .fromValues(rich, { format: codec })
        .rebalance()
        .map((value) => [value])
        .as(codec as hf.Codec<unknown[]>)
      return keyed
        .keyBy(() => "")
        .process({}, ([value]) => value)
        .as(codec as hf.Codec<NonNullable<unknown> | null>)
    },
    want: rich,
  },
  "keys of other types": {
    stream: () =>
      hf
        .fromValues([0, -0, 1.5, 0])
        .keyBy((n) => n, { type: hf.float64 })
        .process({ count: hf.value(hf.int64) }, (_, { count }, { key }) => {
          count.set((count.get() ?? 0n) + 1n)
          return [key, count.get()]
        }),
    want: [
      [0, 1n],
      [0, 2n],
      [1.5, 1n],
      [0, 3n],
    ],
  },
  "a value, in a function that waits": {
    stream: () =>
      words("a b a a! a").process({ count: hf.value(hf.integer) }, async (word, { count }) => {
        const n = await later((count.get() ?? 0) + 1)
        if (word.endsWith("!")) count.clear()
        else count.set(n)
        return `${word}=${n}`
      }),
    want: ["a=1", "b=1", "a=2", "a!=3", "a=1"],
  },
  "a list and a map": {
    stream: () =>
      words("a2 a1 b1 a- a2 a! a3").process(
        { all: hf.list(hf.string), seen: hf.map(hf.string, hf.integer) },
        (word, { all, seen }) => {
          if (word === "a-") {
            all.set(all.get().slice(1))
            seen.delete("a1")
          } else if (word === "a!") {
            all.clear()
            seen.clear()
          } else {
            all.add(word)
            seen.set(word, (seen.get(word) ?? 0) + 1)
          }
          return `${all.get()}|${seen.entries().join(";")}`
        },
      ),
    want: ["a2|a2,1", "a2,a1|a1,1;a2,1", "b1|b1,1", "a1|a2,1", "a1,a2|a2,2", "|", "a3|a3,1"],
  },
  "state outlasts a call": {
    stream() {
      const mean = {
        create: () => [0, 0],
        add: ([sum = 0, n = 0]: number[], v: number) => [sum + v, n + 1],
        result: ([sum = 0, n = 0]: number[]) => sum / n,
      }
      const states = {
        sum: hf.reducing(hf.integer, (a, b) => a + b, { ttl: { ms: 3_600_000, refreshOnRead: true } }),
        mean: hf.aggregating(hf.json<number[]>(), mean),
        rare: hf.list(hf.integer, { version: 1, migrate: { 0: hf.converted(hf.string, Number) } }),
        last: hf.map(hf.integer, hf.integer),
      }
      return hf
        .fromValues(Array.from({ length: 10_000 }, (_, i) => i + 1))
        .keyBy((n) => n % 2 === 0, { type: hf.boolean })
        .process(states, (n, { sum, mean, rare, last }) => {
          sum.add(n)
          mean.add(n)
          if (n % 2500 === 0) rare.add(n)
          if (n % 2500 === 0) last.set(n % 5000, n)
          return n < 9999 ? undefined : [sum.get(), mean.get(), rare.get(), last.entries()]
        })
    },
    want: [
      [25_000_000, 5000, [], []],
      [
        25_005_000,
        5001,
        [2500, 5000, 7500, 10_000],
        [
          [0, 10_000],
          [2500, 7500],
        ],
      ],
    ],
  },
  "operator state": {
    stream: () =>
      hf.fromValues(["a", "b"]).process(
        { seen: hf.operatorList(hf.string), all: hf.operatorList(hf.string, { union: true }) },
        (word, { seen }) => {
          seen.add(word)
          return seen.get().join()
        },
        { parallelism: 1, open: ({ seen }, { subtask }) => seen.add(`${subtask.subtaskIndex}/${subtask.parallelism}`) },
      ),
    want: ["0/1,a", "0/1,a,b"],
  },
  "timers are set, deleted and named": {
    stream: () =>
      byUser([
        ["a", 1000],
        ["b", 2000],
        ["a", 3000],
      ]).process(
        { due: hf.value(hf.integer) },
        (_, { due }, context) => {
          context.deleteTimer({ time: due.get() ?? 0 })
          due.set(context.timestamp + 100_000)
          context.setTimer({ time: context.timestamp + 100_000 })
          context.setTimer({ time: 200_000, name: "end" })
        },
        { onTimer: ({ time, name }, { due }, { key }) => `${key} ${time} ${name} ${due.get()}` },
      ),
    want: ["a 103000  103000", "b 102000  102000", "a 200000 end 103000", "b 200000 end 102000"],
  },
  "side outputs, generators and a union": {
    stream() {
      const odd = hf.sideOutput<number>()
      const even = hf.fromValues([1, 2, 3]).process({}, function* (n, _, context) {
        if (n % 2) context.emit(odd, n)
        else yield* [n, n * 10]
      })
      return even
        .union(
          even.side(odd).map((n) => -n),
          hf.fromValues([7], { uid: "other" }),
        )
        .map((n) => n + 0.5)
    },
    want: [2.5, 20.5, -0.5, -2.5, 7.5],
  },
  "two keyed streams share state": {
    stream() {
      const add = (
        { n }: Event,
        { sum }: { sum: hf.FoldingState<number, number> },
        context: hf.Context<string>,
        sign: number,
      ) => {
        sum.add(sign * n)
        context.setTimer({ time: 100_000 })
      }
      return orders()
        .connect(payments())
        .process(
          { sum: hf.reducing(hf.integer, (a, b) => a + b) },
          (order, states, context) => add(order, states, context, -1),
          (payment, states, context) => add(payment, states, context, 1),
          { onTimer: (_, { sum }, { key }) => `${key} ${sum.get()}` },
        )
    },
    want: ["a 26", "b 28", "c 40"],
  },
  "a broadcast reaches every subtask": {
    stream: () =>
      orders()
        .connect(
          events(
            [
              ["a", 0, 5],
              ["b", 0, 6],
            ],
            "rules",
          ).broadcast(),
        )
        .process(
          { rules: hf.broadcastMap(hf.string, hf.integer) },
          (_, __, context) => context.setTimer({ time: 100_000 }),
          ({ user, n }, { rules }, { key }) => {
            assert.equal(key, undefined)
            rules.set(user, n)
          },
          { onTimer: (_, { rules }, { key }) => `${key} ${rules.entries().join(" ")}` },
        ),
    want: ["a a,5 b,6", "b a,5 b,6"],
  },
  "windows count": { stream: () => show(visits().window({ size: 1000 }).count()), want: perSecond(2, 1, 1, 1) },
  "windows sum": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .sum((e) => e.n),
      ),
    want: perSecond(5, 7, 2, 3),
  },
  "windows find the least": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .min((e) => e.n),
      ),
    want: perSecond(1, 7, 2, 3),
  },
  "windows find the greatest": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .max((e) => e.n),
      ),
    want: perSecond(4, 7, 2, 3),
  },
  "windows average": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .average((e) => e.n),
      ),
    want: perSecond(2.5, 7, 2, 3),
  },
  "windows average with a late output": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000, late: hf.sideOutput<Event>() })
          .average((e) => e.n),
      ),
    want: perSecond(2.5, 7, 2, 3),
  },
  "windows aggregate in the order in which values come": {
    stream: () =>
      show(
        visits()
          .window({ size: 1000 })
          .aggregate({ create: () => "", add: (all, e) => all + e.n, result: (all) => `<${all}>` }),
      ),
    want: perSecond("<41>", "<7>", "<2>", "<3>"),
  },
  "sliding windows merge accumulators": {
    stream: () =>
      show(
        visits()
          .window({ size: 4000, slide: 2000 })
          .aggregate({ create: () => 0, add: (sum, e) => sum + e.n, merge: (a, b) => a + b, result: (sum) => sum }, hf.integer),
      ),
    want: ["a -2000-2000 5", "a 0-4000 7", "a 2000-6000 5", "a 4000-8000 3", "b -2000-2000 7", "b 0-4000 7"],
  },
  "sessions without merge fold their values in the order of time": {
    stream: () =>
      show(
        visits()
          .window({ gap: 1000 })
          .aggregate({ create: () => "", add: (all, e) => all + e.n, result: (all) => all }),
      ),
    want: ["a 1000-3000 142", "a 5000-6000 3", "b 1500-2500 7"],
  },
  "windows reduce": {
    stream: () =>
      visits()
        .window({ size: 10_000, offset: 1050 })
        .reduce((a, b) => ({ ...b, n: a.n * b.n }))
        .map((r) => [r.key, r.start, r.value.n]),
    want: [
      ["a", -8950, 1],
      ["a", 1050, 24],
      ["b", 1050, 7],
    ],
  },
  "sliding windows": {
    stream: () =>
      show(
        byUser([
          ["a", 1500],
          ["a", 2500],
        ])
          .window({ size: 2000, slide: 1000 })
          .count(),
      ),
    want: ["a 0-2000 1", "a 1000-3000 2", "a 2000-4000 1"],
  },
  "sessions merge": {
    stream: () =>
      show(
        byUser([
          ["a", 1000],
          ["a", 2500],
          ["a", 1800],
          ["a", 9000],
        ])
          .window({ gap: 1000 })
          .count(),
      ),
    want: ["a 1000-3500 3", "a 9000-10000 1"],
  },
  "windows of a count": {
    stream: () =>
      words("a1 a2 b1 a3 a4 a5")
        .window({ count: 3, slide: 2 })
        .values()
        .map((r) => r.value),
    want: [
      ["a1", "a2"],
      ["a2", "a3", "a4"],
    ],
  },
  "overlapping windows of a count share no values": {
    stream: () =>
      byUser(Array.from({ length: 300 }, (_, i) => ["a", 0, i + 1]))
        .window({ count: 3, slide: 1 })
        .reduce((a, b) => {
          b.n += a.n
          a.n = -1
          return b
        })
        .map((r) => r.value.n),
    want: Array.from({ length: 300 }, (_, i) => 3 * i || 1),
  },
  "a value that cannot be added fails its sliding windows": {
    stream: () =>
      byUser([5, 15, 25, 35].map((at, i) => ["a", at, [2, 5, 0, 4][i]]))
        .window({ size: 20, slide: 10 })
        .aggregate({ create: () => 1000n, add: (quotient, event) => quotient / BigInt(event.n), result: Number })
        .map((r) => r.value),
    want: [500, 100, 250],
    options: { onRecordError: "skip" },
  },
  "an accumulator that cannot be stored is computed from the values": {
    stream: () =>
      byUser(Array.from({ length: 300 }, () => ["a", 0]))
        .window({ count: 100 })
        .aggregate({ create: () => new Money(0n), add: (sum) => new Money(sum.cents + 1n), result: (sum) => Number(sum.cents) })
        .map((r) => r.value),
    want: [100, 100, 100],
  },
  "large lists and maps are read on demand": {
    stream: () =>
      byUser([["a", 1]]).process(
        { list: hf.list(hf.string), map: hf.map(hf.integer, hf.string) },
        (_, { list, map }, context) => {
          for (let i = 0; i < 100; i++) {
            list.add("x".repeat(5000))
            map.set(i, i ? "x".repeat(5000) : "")
          }
          context.setTimer({ time: 10 })
        },
        {
          onTimer: (_, { list, map }) => {
            list.add("last")
            map.delete(1)
            map.set(2, "new")
            const entries = [map.get(0), map.has(1), map.get(2), map.has(100), map.get(3)?.length]
            return [...entries, map.size(), map.has(1), map.get(2), list.size(), list.get().at(-1)].join()
          },
        },
      ),
    want: [",false,new,false,5000,99,false,new,101,last"],
  },
  "an interval join": { stream: () => paired(orders().join(payments(), { between: [0, 1000] })), want: ["a 1 10", "a 1 20"] },
  "a left interval join": {
    stream: () => paired(orders().leftJoin(payments(), { between: [0, 1000] })),
    want: ["a 1 10", "a 1 20", "b 2 undefined", "a 3 undefined"],
  },
  "null keys match nothing, and outer joins keep them": {
    stream() {
      const keyed = (uid: string, n: number, missing: null | undefined) => {
        const values = events(
          [
            ["a", 1000, n],
            ["?", 1000, n + 1],
            [uid, 1000, n + 2],
          ],
          uid,
        )
        const user = (event: Event) => (event.user === "?" ? missing : event.user)
        return [values.keyBy(user), values.keyBy((event) => [1, user(event)], { type: hf.structured<unknown[]>() })] as const
      }
      const [[lefts, leftPairs], [rights, rightPairs]] = [keyed("l", 1, null), keyed("r", 4, undefined)]
      const shown = ({ key, left, right }: { key: unknown; left?: Event; right?: Event }) => `${key} ${left?.n}-${right?.n}`
      return lefts
        .fullJoin(rights, { window: { size: 5000 } })
        .map(shown)
        .union(leftPairs.fullJoin(rightPairs, { between: [0, 0] }).map(shown))
        .union(lefts.leftJoin(rights, { table: "newest" }).map(shown))
        .union(leftPairs.join(leftPairs, { between: [0, 0] }).map(shown))
    },
    want: [
      ...["a 1-4", "null 2-undefined", "l 3-undefined", "null undefined-5", "r undefined-6"],
      ...["1,a 1-4", "null 2-undefined", "1,l 3-undefined", "null undefined-5", "1,r undefined-6"],
      ...["a 1-4", "null 2-undefined", "l 3-undefined"],
      ...["1,a 1-1", "1,l 3-3"],
    ],
  },
  "a window join": { stream: () => paired(orders().join(payments(), { window: { size: 2001 } })), want: ["a 1 10", "a 1 20"] },
  "a join with a table as of each time": {
    stream() {
      const rows = byUser(
        [
          ["a", 500, 10],
          ["a", 1200, 20],
          ["b", 100, 30],
          ["b", 900, 0],
        ],
        "rows",
      )
      return paired(orders().leftJoin(rows, { table: "as-of", deletes: (row) => row.n === 0 }))
    },
    want: ["a 1 10", "b 2 undefined", "a 3 20"],
  },
  "a join with the newest rows of a table": {
    stream() {
      const rows = payments()
      return paired(orders().join(rows, { table: "newest" }))
    },
    want: ["a 1 20", "b 2 30", "a 3 20"],
  },
  "an answer of several messages": {
    stream: () =>
      hf
        .fromValues([12])
        .flatMap((n) => Array.from({ length: n }, (_, i) => String(i).padEnd(900_000)))
        .rebalance()
        .map((text) => [Number(text), text.length]),
    want: Array.from({ length: 12 }, (_, i) => [i, 900_000]),
  },
}

/** Compares without regard to order. */
export function assertSame(got: unknown[], want: unknown[]): void {
  const { encode } = hf.structured<unknown>(Money)
  const sorted = (values: unknown[]) => values.toSorted((a, b) => (encode(a) < encode(b) ? -1 : 1))
  assert.deepEqual(sorted(got), sorted(want))
}
