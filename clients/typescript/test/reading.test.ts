// The rules of reading that all readers share: clients/conformance/reading.json.
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"

interface Case {
  name: string
  json: string | null
  gives: string
  near?: string[]
  except?: Record<string, string>
}

const file = readFileSync(new URL("../../conformance/reading.json", import.meta.url), "utf8")
const table: {
  cases: Case[]
  series: { name: string; json: string[]; gives: string[] }[]
  untyped: { json: string; id: string }[]
} = JSON.parse(file)
const kafka = { bootstrapServers: "unused", topics: "topic" }
const { int64, optional } = hf

function saleType() {
  const Place = hf.row({ zip_code: optional(int64) })
  return hf.row({
    id: int64,
    amount_cents: optional(int64),
    ratio: optional(hf.float64),
    price: optional(hf.decimal),
    paid: optional(hf.boolean),
    note: optional(hf.string),
    ship_to: optional(Place),
    stops: optional(hf.array(Place)),
  })
}

function paths(value: unknown, path = ""): string[] {
  if (value === null) return []
  if (typeof value !== "object") return [`${path.slice(1)}=${value}`]
  return Object.entries(value).flatMap(([name, field]) => paths(field, `${path}.${name}`))
}

async function written<T>(stream: hf.Stream<T>, value: string | null): Promise<string> {
  const run = await TestRun.start(stream.toKafka(kafka).job({ name: "test" }))
  try {
    await run.send([{ value }])
  } catch {
    return "fails"
  }
  return String(run.written()[0]?.value ?? "left out")
}

const resultOf = <T>(stream: hf.Stream<T>, value: string | null) =>
  written(
    stream.map((row) => paths(row).join(" ")),
    value,
  )

test("row types follow the table, as a codec and in a format", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => {})
  for (const { name, json, gives, near = [], except } of table.cases) {
    const want = except?.typescript ?? gives
    assert.equal(await resultOf(hf.fromKafka({ ...kafka, format: saleType() }), json), want, name)
    assert.equal(await resultOf(hf.fromKafka({ ...kafka, format: hf.jsonLines(saleType()) }), json), want, name)
    const warnings = warn.mock.calls.map((call) => call.arguments[0]).join()
    for (const word of near) assert.ok(warnings.includes(`"${word}"`), `${name}: no warning names ${word}`)
  }
})

test("a row type tells fields apart", async (t) => {
  t.mock.method(process, "emitWarning", () => {})
  for (const { name, json, gives } of table.series) {
    const format = saleType()
    for (const [i, record] of json.entries()) {
      assert.equal(await resultOf(hf.fromKafka({ ...kafka, format }), record), gives[i], name)
    }
  }
})

test("long integers are exact without a type, also between subtasks and in a topic", async () => {
  for (const { json, id } of table.untyped) {
    const keyed = hf.fromKafka({ ...kafka, format: hf.json<object>() }).keyBy(() => "key")
    const passed = keyed.reduce((_, last) => last)
    assert.match(await written(passed, json), new RegExp(`"id":${id}[,}]`))
    assert.match(await written(hf.fromKafka({ ...kafka, format: hf.jsonLines() }), json), new RegExp(`"id":${id}[,}]`))
  }
})

test("a stored json() value stays a number", () => {
  const stored = Buffer.from(String(hf.json().encode(1e18)))
  assert.equal(hf.json().decode(stored, 0, stored.length), 1e18)
})

test("a missing field is reported with the names that there are", (t) => {
  const warn = t.mock.method(process, "emitWarning", () => {})
  const Order = hf.row({ customer: hf.string, remark: optional(hf.string) })
  for (let i = 0; i < 1000; i++) Order.convert({ customer: "Zoe", note: "x" }, true)
  assert.match(String(warn.mock.calls.map((call) => call.arguments[0])), /no field "remark", but they have "note"/)
  assert.throws(() => Order.convert({ costumer: "Zoe" }, true), /customer \(did you mean costumer\?\)/)
})
