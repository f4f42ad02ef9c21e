import { on } from "node:events"
import { readFileSync } from "node:fs"
import { hostname } from "node:os"
import { MessageChannel, receiveMessageOnPort, Worker } from "node:worker_threads"
import { Receiver } from "./committed.js"
import type { Replies, ToConnection, ToProgram } from "./connection.js"
import type { Delivery } from "./delivery.js"
import { access, type Environment, forwarded, isOn, release } from "./environment.js"
import {
  Answer,
  type Call,
  CallKind,
  type End,
  type Found,
  type Log,
  Plan,
  type Report,
  RunRequest,
  RunResponse,
} from "./generated/simple.js"
import { Instance, type Work } from "./instance.js"
import { type Job, sinksLeftOut } from "./job.js"
import { type Logger, tee } from "./probe.js"
import { checkSize } from "./reply.js"

const CLIENT = "holdfast-typescript 0.6.0"

/** The error for a program that ends before its job has finished. */
export class HoldfastError extends Error {
  override readonly name = "HoldfastError"
  /**
   * A reason from docs/reference/errors.md such as `INVALID_JOB_SPEC`, or `STOPPED` after a signal, or `INVALID_SETTING`. It may
   * be empty.
   */
  readonly reason: string
  /** 78 if restarting cannot help, otherwise 1. */
  readonly exitStatus: number
  /** The job's final status, such as `CANCELED` or `FAILED`; empty if the job has not ended. */
  readonly jobStatus: string

  constructor({ message, reason = "", exitStatus = 1, jobStatus = "" }: Partial<End>, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
    this.exitStatus = exitStatus
    this.jobStatus = jobStatus
  }
}

/** How a program runs. */
export interface RunOptions {
  /** Stops this process gracefully. The job then waits for another process. */
  signal?: AbortSignal
  /** Receives the log, which goes to standard error by default. `console` works, as do most loggers. */
  logger?: Logger
  /** The `HOLDFAST_*` variables, such as `HOLDFAST_ADDRESS`, in place of `process.env`. */
  env?: Environment
}

// Errors quote records, which must not control a terminal.
const printable = (text: unknown) =>
  String(text).replace(/[^\P{Cc}\n\t]/gu, (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`)
const to = (level: string) => (text: string) => console.error(`${new Date().toISOString()} ${level} ${printable(text)}`)
const stderr = { info: to("INFO"), warn: to("WARN"), error: to("ERROR") }

function connect(job: Job, env: Environment, configFile: string, replies: Replies): Worker {
  const about = { host: hostname(), pid: process.pid, reports: true }
  // A node that would ignore an option of a join refuses these kinds of step.
  const steps = job.plan.steps.map((step) => {
    if (step.join?.waitsForTable) return { ...step, join: undefined, waitingJoin: step.join }
    return step.join?.rightOuter ? { ...step, join: undefined, outerJoin: step.join } : step
  })
  const plan = { ...job.plan, ...about, steps, environment: forwarded(env), configFile, release: release(), client: CLIENT }
  checkSize(Plan.encode(plan).finish().length)
  return new Worker(new URL("./connection.js", import.meta.url), {
    workerData: { plan, access: access(env), replies },
    transferList: [replies.port],
    execArgv: [],
  })
}

/** Blocks the thread until the connection has received the reply to a read, since state methods are synchronous. */
function awaitReply({ port, count }: Replies): Found {
  for (;;) {
    const seen = Atomics.load(count, 0)
    const reply = receiveMessageOnPort(port)
    if (reply) return reply.message
    if (seen < 0) throw new Error("the stream to the node has ended")
    Atomics.wait(count, 0, seen)
  }
}

/**
 * Runs a job, surviving node failures. The promise resolves when the job has finished, and rejects with a {@link HoldfastError}
 * if the job ends in any other way. This function does not handle signals or set the exit status of the process.
 */
export async function run(job: Job, { signal, logger = stderr, env = process.env }: RunOptions = {}): Promise<void> {
  if (signal?.aborted) throw new HoldfastError({ reason: "STOPPED", message: "the program was stopped" })
  const instances = new Map<number, Instance>()
  let connection: Worker | undefined
  let objectReuse = false
  const post = (message: ToConnection) => connection?.postMessage(message)
  const stop = () => post({ stop: true })
  const [{ port1, port2 }, count] = [new MessageChannel(), new Int32Array(new SharedArrayBuffer(4))]
  const lines: Log[] = []
  const forwarding = tee(logger, lines)
  const open = (call: Call, stream: number) => {
    const sibling = [...instances.values()].find((other) => other.subtask.chain === call.open?.chain)
    const instance = new Instance(job.works[call.step] as Work, objectReuse, sibling?.references, (id, read) => {
      post({ answer: RunRequest.encode({ answer: Answer.fromPartial({ id, read }) }).finish(), stream, reads: true })
      return awaitReply({ port: port1, count })
    })
    instance.log = forwarding
    if (call.kind === CallKind.OPEN) post({ sample: instance.probe.times })
    return instance
  }
  const report = (stream: number) => {
    const send = (report: Report) => post({ answer: RunRequest.encode({ report }).finish(), stream })
    for (const [number, { probe }] of instances) send({ functions: probe.report(number), logLines: [] })
    send({ functions: [], logLines: lines.splice(0) })
  }
  const answer = async (call: Call, stream: number) => {
    const instance = instances.get(call.instance) ?? open(call, stream)
    if (call.kind === CallKind.CLOSE) instances.delete(call.instance)
    else if (call.kind !== CallKind.SPLITS) instances.set(call.instance, instance)
    for (const part of await instance.answer(call)) post({ answer: RunRequest.encode({ answer: part }).finish(), stream })
  }
  const receivers = job.works.map((work) => work?.deliver && new Receiver(work, forwarding.warn))
  const deliver = async ({ delivery, step, batch }: Delivery) => {
    const receiver = receivers[step] as Receiver
    return batch ? post({ delivered: await receiver.answer(batch), delivery }) : receiver.abort()
  }
  const closeAll = () => {
    for (const receiver of receivers) receiver?.abort()
    const closing = [...instances.values()].map((one) =>
      one.close().catch((error) => forwarding.warn(`close failed: ${error?.stack ?? error}`)),
    )
    instances.clear()
    return Promise.all(closing)
  }
  try {
    const configFile = env.HOLDFAST_CONFIG ? readFileSync(env.HOLDFAST_CONFIG, "utf8") : ""
    objectReuse = isOn("object-reuse", job.plan.settings, env, configFile)
    connection = connect(job, env, configFile, { port: port2, count })
    signal?.addEventListener("abort", stop)
    for await (const [message] of on(connection, "message") as AsyncIterable<[ToProgram]>) {
      if ("call" in message) void answer(RunResponse.decode(message.call).call as Call, message.stream)
      else if ("log" in message)
        logger[message.log.level === "ERROR" ? "error" : message.log.level === "WARN" ? "warn" : "info"](message.log.text)
      else if ("reportWanted" in message) report(message.stream)
      else if ("delivery" in message) void deliver(message)
      else if ("broken" in message) void closeAll()
      else if (message.end.exitStatus === 0) return
      else throw new HoldfastError(message.end)
    }
  } catch (cause) {
    if (cause instanceof HoldfastError) throw cause
    const end = connection ? {} : { reason: "INVALID_SETTING", exitStatus: 78 }
    throw new HoldfastError({ ...end, message: (cause as Error).message }, { cause })
  } finally {
    signal?.removeEventListener("abort", stop)
    port1.close()
    await Promise.all([closeAll(), connection?.terminate()])
  }
}

/**
 * Like {@link run}, for a program that does nothing else: SIGTERM and SIGINT stop the program, and an error ends the process with
 * the error's exit status.
 */
export async function main(job: Job, options: Omit<RunOptions, "signal"> = {}): Promise<void> {
  const stopped = new AbortController()
  const stop = () => stopped.abort()
  const { logger = stderr } = options
  for (const warning of sinksLeftOut()) logger.warn(warning)
  process.once("SIGTERM", stop).once("SIGINT", stop)
  try {
    await run(job, { ...options, signal: stopped.signal })
  } catch (error) {
    logger.error((error as HoldfastError).message)
    process.exit((error as HoldfastError).exitStatus)
  } finally {
    process.off("SIGTERM", stop).off("SIGINT", stop)
  }
}
