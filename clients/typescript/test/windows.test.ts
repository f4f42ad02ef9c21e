import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import * as hf from "holdfast"
import { TestRun } from "holdfast/testing"

const kafka = { bootstrapServers: "unused", topics: "topic" }
const words = () => hf.fromKafka(kafka).keyBy((word) => word)
const vectors = JSON.parse(readFileSync(new URL("../../conformance/windows.json", import.meta.url), "utf8"))

test("the test helper has the windows of all clients", async () => {
  for (const { name, calendar, size_ms: size, slide_ms: slide, offset_ms: offset, zone, time_ms, windows } of vectors.assign) {
    const counts = words()
      .window({ ...(calendar ? { calendar } : { size, slide }), offset, timeZone: zone })
      .count()
    const run = await TestRun.start(counts.toKafka(kafka).job({ name: "test" }))
    await run.send([{ value: "a", timestamp: time_ms }])
    await run.end()
    const got = run.written().map(({ value }) => JSON.parse(value ?? ""))
    assert.deepEqual(
      got.map(({ start, end }) => [start, end]),
      windows,
      name,
    )
  }
})

test("calendar windows that cannot be are refused", () => {
  assert.throws(() => words().window({ calendar: "month", offset: -1 }).count(), /at least 0 and less than 28 days/)
  assert.throws(
    () =>
      words()
        .window({ calendar: "day" as "week" })
        .count(),
    /got "day"/,
  )
})

test("aggregates skip nulls, and give null for a window with nothing else", async () => {
  for (const late of [undefined, hf.sideOutput<string>()]) {
    for (const [name, want] of Object.entries({ sum: -6, min: -4, max: -2, average: -3 })) {
      const windowed = hf
        .fromKafka(kafka)
        .keyBy((text) => text.slice(0, 1))
        .window({ size: 10, late })
      const results = windowed[name as "sum"](
        (text) => (text.length > 1 ? JSON.parse(text.slice(1)) : undefined) as number | null,
      )
      const run = await TestRun.start(results.toKafka(kafka).job({ name: "test" }))
      await run.send(["anull", "a-4", "a", "a-2", "bnull"].map((value) => ({ value, timestamp: 1 })))
      await run.end()
      assert.deepEqual(
        run.written().map(({ value }) => JSON.parse(value ?? "").value),
        [want, null],
        name,
      )
    }
  }
})
