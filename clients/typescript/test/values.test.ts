import assert from "node:assert/strict"
import { once } from "node:events"
import { test } from "node:test"
import * as hf from "holdfast"
import { column, decode, pack, toBuffer } from "../dist/columns.js"
import { copy } from "../dist/copies.js"
import { isOn } from "../dist/environment.js"
import { joinKeyCheck, keyEncoder } from "../dist/keys.js"
import { Table } from "../dist/state.js"

async function warning(cause: () => unknown): Promise<string> {
  const warned = once(process, "warning")
  cause()
  return (await warned)[0].message
}

class Point {
  constructor(readonly parts: number[]) {}
}

class Account {
  #cents = 5
  cents = () => this.#cents
}

test("a copy is equal and shares nothing", () => {
  const make = () => ({
    at: new Date(1),
    raw: Buffer.from([1]),
    floats: new Float64Array([1]),
    point: new Point([1]),
    by: new Map([[{ id: 1 }, new Set([[1]])]]),
    words: Object.assign(Object.create(null), { a: [1] }),
    match: /(?<letter>a)/.exec("a"),
    url: new URL("https://example.com/a"),
  })
  const [original, copied] = ((value) => [value, copy(value)] as const)(make())
  assert.deepEqual(copied, original)
  copied.at.setTime(2)
  copied.raw[0] = copied.floats[0] = copied.point.parts[0] = copied.words.a[0] = 2
  copied.url.pathname = "/b"
  for (const [key, set] of copied.by) for (const list of set) list.push(key.id++)
  assert.deepEqual(original, make())
})

test("what is frozen throughout is not copied", () => {
  const [frozen, thawed] = [Object.freeze({ a: Object.freeze([1]) }), Object.freeze({ a: [1] })]
  assert.equal(copy(frozen), frozen)
  assert.notEqual(copy(thawed).a, thawed.a)
})

test("an object of primitives is copied unless it is frozen", () => {
  const flat = { id: 1, name: "a", parent: null }
  assert.notEqual(copy(flat), flat)
  assert.deepEqual(copy(flat), flat)
  assert.equal(copy(Object.freeze(flat)), flat)
})

test("a value may refer to itself", () => {
  const ring: { next?: unknown } = {}
  ring.next = [ring]
  const copied = copy(ring)
  assert.notEqual(copied, ring)
  assert.equal((copied.next as unknown[])[0], copied)
})

test("what cannot be copied or stored whole is reported by its class", async () => {
  const account = new Account()
  assert.match(await warning(() => assert.equal(copy([account])[0], account)), /a Account cannot be copied/)
  class Counts extends Map {}
  assert.throws(() => hf.structured(Counts).encode(new Counts()), /a Counts would lose its private content/)
  assert.throws(() => hf.structured(Account).encode(account), /a Account would lose its private content/)
  class Path extends Array {}
  assert.throws(() => hf.structured().encode(new Path()), /a Path would arrive as a plain Array/)
})

test("a row in state comes back equal, or is refused", () => {
  const fields = {
    n: hf.integer,
    at: hf.optional(hf.timestamp),
    raw: hf.optional(hf.bytes),
    tags: hf.optional(hf.array(hf.string)),
  }
  for (const codec of [hf.row(fields), hf.row({ ...fields, more: hf.optional(hf.anyJson) })] as hf.Codec<unknown>[]) {
    const declared = hf.value(codec)
    const state = declared.open(new Table(declared.spec, () => 0))
    const fitting = { n: 1, at: new Date(5), raw: Buffer.from("a"), tags: ["a"] }
    state.set(fitting)
    assert.deepEqual(state.get(), fitting)
    assert.throws(() => state.set({ n: 1, visits: 5 }), /in the field visits: the row type does not declare the field/)
    assert.throws(() => state.set({ n: "1" }), /in the field n: '1' would come back from state as 1/)
    assert.throws(() => state.set({ n: 1, tags: [1] }), /in the field tags: 1 would come back/)
    assert.throws(() => state.set(Object.assign(new Point([]), { n: 1 })), /Point .* would come back/)
    for (const more of [new Set(["a"]), new Map([[1, 2]]), new Date(0), 5n, Number.NaN, [undefined], { raw: Buffer.from("a") }]) {
      assert.throws(() => state.set({ n: 1, more }), /in the field more: /)
    }
    assert.deepEqual(state.get(), fitting)
  }
})

test("a refusal names the field", () => {
  assert.throws(
    () => hf.json().encode({ order: { at: new Date() } }),
    /in the field order: in the field at: .* is not plain JSON/,
  )
  assert.throws(() => hf.structured(Point).encode(new Point([/a/ as never])), /in the field parts of class Point: /)
})

test("an object without a prototype comes back without one, and as a key has the bytes of any object", () => {
  const [codec, words] = [hf.structured<object>(), Object.assign(Object.create(null), { a: 1n })]
  assert.deepEqual(decode(codec, toBuffer(codec.encode(words))), words)
  assert.equal(keyEncoder(codec)(words, false), codec.encode({ a: 1n }))
})

test("equal keys have the same bytes", () => {
  const encode = keyEncoder(hf.structured<unknown>(Point))
  const pairs = [
    [
      { shop: { id: 1, country: "de" }, all: [{ b: 1, a: -0 }] },
      { all: [{ a: 0, b: 1 }], shop: { country: "de", id: 1 } },
    ],
    [new Set([{ b: 1, a: 2 }, "x"]), new Set(["x", { a: 2, b: 1 }])],
    [new Map(Object.entries({ b: 1, a: 2 })), new Map(Object.entries({ a: 2, b: 1 }))],
    [Object.assign(new Point([1]), { b: 1, a: new Date(1) }), Object.assign(new Point([1]), { a: new Date(1), b: 1 })],
  ]
  for (const [one, other] of pairs) assert.equal(encode(one, true), encode(other, true))
  assert.notEqual(encode([1, 2], true), encode([2, 1], true))
  assert.equal(keyEncoder(hf.row({ shop: hf.integer, item: hf.integer }))({ item: 2, shop: 1 }, true), '{"shop":1,"item":2}')
})

test("a job with unsorted keys keeps their bytes, and refuses a second order", () => {
  const encode = keyEncoder(hf.json<object>())
  assert.equal(encode({ shop: 1, item: { item: 2, shop: 1 } }, false), '{"shop":1,"item":{"item":2,"shop":1}}')
  assert.throws(
    () => encode({ item: 2, shop: 1 }, false),
    /a key lists its fields as item, shop, but an earlier one as shop, item/,
  )
})

test("equal keys of a map share their entry, and an entry that was stored unsorted is found", () => {
  const declared = hf.map(hf.json<object>(), hf.string)
  const table = new Table(declared.spec, () => 0)
  table.load(column([pack(['{"b":1,"a":1}', "old"].map(toBuffer))]))
  const state = declared.open(table)
  state.set({ b: 1, a: 1 }, `${state.get({ b: 1, a: 1 })} and new`)
  state.set({ b: 2, a: 2 }, "first")
  state.set({ a: 2, b: 2 }, "second")
  assert.deepEqual(
    state.entries().map(([, text]) => text),
    ["second", "old and new"],
  )
})

test("a join refuses a bigint where it has had a number that could be equal", () => {
  const [canMatch, type] = [joinKeyCheck(), hf.structured<unknown>()]
  for (const key of [
    { id: 1, n: 1n },
    { n: 2n, id: 2 },
    { id: 2n ** 60n, n: 1.5 },
  ])
    assert.ok(canMatch(key, type))
  assert.throws(() => canMatch({ id: 1n, n: 1n }, type), /mix numbers and bigints/)
})

test("object reuse is set by the program, a variable or the file", () => {
  const variable = { HOLDFAST_PIPELINE_OBJECT_REUSE: "true" }
  assert.ok(isOn("object-reuse", {}, variable))
  assert.ok(!isOn("object-reuse", { "pipeline.object-reuse": "false" }, variable))
  const files = [
    "pipeline.object-reuse: true",
    "pipeline:\n  name: a\n  object-reuse: true",
    "pipeline:\nother:\n  object-reuse: true",
  ]
  assert.deepEqual(
    files.map((file) => isOn("object-reuse", {}, {}, file)),
    [true, true, false],
  )
})
