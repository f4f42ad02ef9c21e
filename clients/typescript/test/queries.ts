// Queries against the nodes of HOLDFAST_ADDRESS, from integration/e2e/queries.
import assert from "node:assert/strict"
import { test } from "node:test"
import * as hf from "holdfast"

const states = {
  last: hf.value(hf.structured<Date>(), { ttl: { ms: 3_600_000 } }),
  seen: hf.list(hf.integer),
  items: hf.map(hf.string, hf.integer),
  sum: hf.aggregating(hf.integer, { create: () => 0, add: (sum, n: number) => sum + n, result: (sum) => `${sum}!` }),
}
const named = (name: string) => ({ job: "typescript", operator: "keep", name, keyType: hf.integer })

test("every kind of state", async (t) => {
  const keep = (n: number, { last, seen, items, sum }: hf.States<typeof states>) => {
    last.set(new Date(n))
    seen.add(n)
    items.set(`i${n}`, n)
    sum.add(n)
    return n
  }
  const keyed = hf.fromValues([0, 1, 2, 3, 4, 5]).keyBy((n) => n % 3, { type: hf.integer })
  await hf.run(keyed.process(states, keep, { uid: "keep" }).print().job({ name: "typescript", checkpointInterval: 200 }))
  const client = new hf.QueryClient()
  t.after(() => client.close())
  const last = await client.state(states.last, named("last")).get(1)
  assert.equal(last.value?.getTime(), 4)
  assert.ok(last.checkpoint > 0)
  assert.equal((await client.state(states.sum, named("sum")).get(2)).value, "7!")
  const [seen, items] = [client.state(states.seen, named("seen")), client.state(states.items, named("items"))]
  const [two, nine] = await seen.getMany([2, 9])
  assert.deepEqual([two?.value, nine?.found], [[2, 5], false])
  assert.deepEqual((await items.get(0)).value, new Map(Object.entries({ i0: 0, i3: 3 })))
  assert.equal((await items.entry("i3").get(0)).value, 3)
  const first = await seen.page("", 2)
  const rest = await seen.page(first.next)
  assert.deepEqual([[...first.entries, ...rest.entries].map(({ key }) => key).sort(), rest.next], [[0, 1, 2], ""])
  await assert.rejects(seen.live().get(1), { reason: "JOB_STATE", message: /no live state/ })
  await assert.rejects(client.state(states.seen, named("last")).get(1), { reason: "STATE_INCOMPATIBLE" })
})

test("a dead node is passed over", async (t) => {
  for (let i = 0; i < 12; i++) {
    const client = new hf.QueryClient() // it begins at a random node
    t.after(() => client.close())
    await assert.rejects(client.state(states.seen, { ...named("seen"), job: "none" }).get(1), { reason: "JOB_NOT_FOUND" })
  }
})
