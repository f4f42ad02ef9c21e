import assert from "node:assert/strict"
import { once } from "node:events"
import { test } from "node:test"
import * as hf from "holdfast"
import { decode, toBuffer } from "../dist/columns.js"
import { copy } from "../dist/copies.js"
import { isOn } from "../dist/environment.js"
import { keyEncoder } from "../dist/keys.js"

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
  assert.match(await warning(() => hf.structured(Counts).encode(new Counts())), /a Counts arrives with only its public fields/)
  class Path extends Array {}
  assert.match(await warning(() => hf.structured().encode(new Path())), /a Path arrives as a plain Array/)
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
  assert.equal(keyEncoder(codec)(words), codec.encode({ a: 1n }))
})

test("keys whose fields come in two orders are reported", async () => {
  const encode = keyEncoder(hf.json<object>())
  encode({ shop: 1, item: 2 })
  assert.match(await warning(() => encode({ item: 2, shop: 1 })), /keys with the fields item, shop list them in different orders/)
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
