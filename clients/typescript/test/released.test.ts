// What a release offered and stored is still there: compat/README.md.
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"
import { decode } from "../dist/columns.js"

function methods(name: string, of: object): string[] {
  if (of === Object.prototype || of === Function.prototype) return []
  const own = Object.entries(Object.getOwnPropertyDescriptors(of)).filter(([, { value }]) => typeof value === "function")
  const internal = ["constructor", "edges"]
  const names = own.map(([method]) => method).filter((method) => !internal.includes(method))
  return [...names.map((method) => `${name}.${method}`), ...methods(name, Object.getPrototypeOf(of))]
}

test("every released name is there", () => {
  const stream = hf.fromValues(["a"])
  const keyed = stream.keyBy((value) => value)
  const objects = { Stream: stream, KeyedStream: keyed, WindowedStream: keyed.window({ size: 1 }), Sink: stream.print() }
  const today = [
    ...Object.keys(hf),
    ...Object.entries(objects).flatMap(([name, object]) => methods(name, object)),
    ...[TestRun, TestRun.prototype].flatMap((object) => methods("TestRun", object)),
  ]
  const list = new URL("../../../compat/api/typescript.txt", import.meta.url)
  const released = readFileSync(list, "utf8").trim().split("\n")
  assert.ok(released.includes("Stream.keyBy"), "the list has lost lines")
  assert.deepEqual(
    released.filter((name) => !today.includes(name)),
    [],
  )
})

class Money {
  constructor(readonly cents: number) {}
}

test("structured values are stored as they were", () => {
  const codec = hf.structured(Money)
  const stored: [unknown, string][] = [
    [{ a: [1, "é", null, true] }, '{"a":[1,"é",null,true]}'],
    [[undefined], '[{"$undefined":null}]'],
    [[Number.NaN, -0, -Infinity], '[{"$number":"NaN"},{"$number":"-0"},{"$number":"-Infinity"}]'],
    [5n, '{"$bigint":"5"}'],
    [new Date(1000), '{"$Date":1000}'],
    [new Map([["k", new Set([1])]]), '{"$Map":[["k",{"$Set":[1]}]]}'],
    [[Buffer.from([0, 255]), new Uint8Array([1])], '[{"$Buffer":"AP8="},{"$Uint8Array":"AQ=="}]'],
    [{ $Date: 1 }, '{"$object":[["$Date",1]]}'],
    [new Money(5), '{"$class Money":[["cents",5]]}'],
  ]
  for (const [value, text] of stored) {
    assert.equal(codec.encode(value), text)
    assert.deepEqual(decode(codec, Buffer.from(text)), value)
  }
})
