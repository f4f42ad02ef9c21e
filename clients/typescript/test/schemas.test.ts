import assert from "node:assert/strict"
import { test } from "node:test"
import * as hf from "holdfast"

const Order = hf.row({ user: hf.string })
const orders = () => hf.fromKafka({ bootstrapServers: "unused:1", topics: "orders", format: Order })

function schemasOf(stream: hf.Stream<unknown>): Record<string, string> {
  const { steps } = stream.print().job({ name: "job" }).plan
  const schemas = Object.entries(steps.find(({ uid }) => uid === "it")?.schemas ?? {})
  return Object.fromEntries(schemas.map(([part, text]) => [part, JSON.parse(text).fields?.[0].name ?? JSON.parse(text).type]))
}

test("windows and joins describe the row types that they store", () => {
  const keyed = () => orders().keyBy((order) => order, { type: Order })
  const window = () => keyed().window({ size: 1000, uid: "it" })
  assert.deepEqual(schemasOf(window().values()), { keys: "user", values: "user" })
  assert.deepEqual(schemasOf(window().reduce((a) => a)), { keys: "user", accumulators: "user" })
  assert.deepEqual(schemasOf(window().count()), { keys: "user" })
  const both = keyed()
  assert.deepEqual(schemasOf(both.join(both, { between: [0, 1], uid: "it" })), {
    keys: "user",
    values: "user",
    "right-values": "user",
  })
})

test("keys of plain JSON are described as unknown", () => {
  const keyed = orders().keyBy<unknown>((order) => order, { type: hf.json() })
  assert.deepEqual(schemasOf(keyed.window({ size: 1000, uid: "it" }).count()), { keys: "any" })
})
