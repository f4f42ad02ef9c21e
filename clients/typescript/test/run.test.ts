// The conformance kit checks the connection with a scripted node. These are the parts of run() that a process does not show.
import assert from "node:assert/strict"
import { once } from "node:events"
import { createServer } from "node:http2"
import type { AddressInfo } from "node:net"
import { type TestContext, test } from "node:test"
import { fromValues, jsonLines, main, run } from "holdfast"
import { type DeepPartial, RunResponse } from "../dist/generated/simple.js"

const job = fromValues(["a"]).print().job({ name: "test" })

function frame(response: DeepPartial<RunResponse>): Buffer {
  const data = Buffer.concat([Buffer.alloc(5), RunResponse.encode(RunResponse.fromPartial(response)).finish()])
  data.writeUInt32BE(data.length - 5, 1)
  return data
}

/** A node that says this on its first stream, that on the next one, and the last on all others, in pieces of three bytes. */
async function node(t: TestContext, ...streams: Buffer[]) {
  const server = createServer().on("sessionError", () => {})
  server.on("stream", async (stream) => {
    const data = (streams.length > 1 ? streams.shift() : streams[0]) ?? Buffer.alloc(0)
    stream.on("error", () => {}).respond({ ":status": 200 })
    for (let at = 0; at < data.length; at += 3) await new Promise((written) => stream.write(data.subarray(at, at + 3), written))
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  t.after(() => server.close())
  const log: string[] = []
  const to = (level: string) => (text: string) => void log.push(`${level} ${text}`)
  const env = { HOLDFAST_ADDRESS: `127.0.0.1:${(server.address() as AddressInfo).port}` }
  return { log, options: { env, logger: { info: to("info"), warn: to("warn"), error: to("error") } } }
}

test("the log goes to the logger, and the end becomes an error with its reason", async (t) => {
  const end = { exitStatus: 1, reason: "USER_CODE", jobStatus: "FAILED", message: "it failed" }
  const said = [{}, { log: { level: "ERROR", text: "é" } }, { log: { level: "INFO", text: "fine" } }, { end }]
  const { log, options } = await node(t, Buffer.concat(said.map(frame)))
  await assert.rejects(run(job, options), { name: "HoldfastError", ...end })
  assert.deepEqual(log.slice(-2), ["error é", "info fine"])
})

test("a stream that falls silent, or is no node's, is given up with the cause", async (t) => {
  const { log, options } = await node(t, Buffer.from("<html>"), frame({ heartbeat: { timeoutMs: 50 } }), frame({ end: {} }))
  await run(job, options)
  assert.match(log.join("\n"), /not from a Holdfast node.*\nwarn .*nothing was received for 50 ms/s)
})

test("the signal ends a program that no node has answered", async (t) => {
  const { options } = await node(t)
  for (const signal of [AbortSignal.abort(), AbortSignal.timeout(100)]) {
    await assert.rejects(run(job, { ...options, signal }), { reason: "STOPPED", exitStatus: 1 })
  }
})

test("a setting that cannot work is final", async (t) => {
  const { env } = (await node(t)).options
  const refused = { reason: "INVALID_SETTING", exitStatus: 78, message: /HOLDFAST_TLS_KEY_FILE is missing/ }
  await assert.rejects(run(job, { env: { ...env, HOLDFAST_TLS_CERT_FILE: "cert" } }), refused)
  await assert.rejects(run(job, { env: { ...env, HOLDFAST_READY_ADDRESS: "nowhere" } }), /READY_ADDRESS .* but is "nowhere"/)
})

test("main warns of a sink that is not connected to the job", async (t) => {
  const { log, options } = await node(t, Buffer.concat([{}, { end: { jobStatus: "FINISHED" } }].map(frame)))
  const [first, second] = [fromValues([{ n: 1 }], { uid: "a" }), fromValues([{ n: 2 }], { uid: "b" })]
  first.toFiles({ path: "a", format: jsonLines(), uid: "connected" })
  second.toFiles({ path: "b", format: jsonLines(), uid: "apart" })
  await main(first.print().job({ name: "test" }), options)
  const warnings = log.filter((line) => line.includes("writes nothing"))
  assert.equal(warnings.length, 1)
  assert.match(warnings[0] ?? "", /^warn the sink apart /)
})
