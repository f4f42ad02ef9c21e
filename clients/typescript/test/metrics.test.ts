import assert from "node:assert/strict"
import { test } from "node:test"
import { fromValues, type MetricGroup } from "holdfast"
import { TestRun } from "holdfast/testing"

function start(measure: (metrics: MetricGroup, n: number) => unknown) {
  const measured = fromValues([1, 2, 40]).process({}, (n, _, { metrics }) => void measure(metrics, n))
  return TestRun.start(measured.forEach(() => {}).job({ name: "metrics" }))
}

test("a test reads metrics since the last restart", async () => {
  const run = await start((metrics, n) => {
    metrics
      .addGroup("parity", `${n % 2}`)
      .counter("seen")
      .inc()
    metrics.gauge("first", () => n)
    metrics.histogram("size").update(n)
    metrics.histogram("size").update(Number.NaN)
  })
  assert.deepEqual(run.metrics(), { "parity.0.seen": 2, "parity.1.seen": 1, first: 1, "size.count": 3, "size.sum": 43 })
  await run.restart()
  assert.deepEqual(run.metrics(), {})
})

test("a wrong use of a metric names its cause", async () => {
  await assert.rejects(
    start((metrics) => metrics.histogram("h", [2, 1])),
    /ascending order, got 2,1/,
  )
  await assert.rejects(
    start((metrics) => metrics.counter("c").inc(0.5)),
    /whole numbers, got 0.5/,
  )
})
