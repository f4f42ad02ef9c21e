// The streams that deliver committed output. They share the connection of the plan's stream, whose heartbeats detect a silent
// node.
import { setTimeout as sleep } from "node:timers/promises"
import { DeliverRequest, type Log, type Step } from "./generated/simple.js"
import type { GrpcStream } from "./grpc.js"

/** A batch for the sink of a step. A delivery without a batch marks the end of the stream. `delivery` numbers the streams. */
export type Delivery = { delivery: number; step: number; batch?: Uint8Array }

const [PAUSE, WARN_EVERY] = [250, 10_000]

/** Keeps a stream open for each committed sink of a plan while the process works for the job (rule S25). */
export class Deliveries {
  readonly #streams = new Map<number, GrpcStream>()
  #count = 0
  #running?: AbortController

  constructor(
    private readonly steps: Step[],
    private readonly tell: (message: Delivery | { log: Omit<Log, "timeMs"> }) => void,
  ) {}

  /** Opens the streams, unless they are open already. */
  start(job: string, open: () => GrpcStream): void {
    if (this.#running) return
    this.#running = new AbortController()
    for (const [step, { uid, connectorSink }] of this.steps.entries()) {
      if (connectorSink?.connector !== "program") continue
      void this.#keepOpen(step, DeliverRequest.fromPartial({ job, operatorUid: uid }), open, this.#running.signal)
    }
  }

  stop(): void {
    this.#running?.abort()
    this.#running = undefined
    for (const stream of this.#streams.values()) stream.cancel()
  }

  /** Sends the reply to a batch, unless the batch's stream has ended. */
  answer(delivery: number, message: Uint8Array): void {
    this.#streams.get(delivery)?.write(message)
  }

  async #keepOpen(step: number, first: DeliverRequest, open: () => GrpcStream, stopped: AbortSignal): Promise<void> {
    for (let warned = -Infinity; !stopped.aborted; ) {
      const why = await this.#receive(step, first, open).catch((error) => error.message)
      await sleep(PAUSE)
      if (stopped.aborted || performance.now() - warned < WARN_EVERY) continue
      warned = performance.now()
      this.tell({
        log: { level: "WARN", text: `no stream for the output of the sink ${first.operatorUid}, trying again: ${why}` },
      })
    }
  }

  /** Forwards the batches of one stream, and returns the reason the stream ended. */
  async #receive(step: number, first: DeliverRequest, open: () => GrpcStream): Promise<string> {
    const [delivery, stream] = [++this.#count, open()]
    this.#streams.set(delivery, stream)
    try {
      stream.write(DeliverRequest.encode(first).finish())
      for await (const batch of stream.messages()) this.tell({ delivery, step, batch })
      return stream.status().text || "the stream has ended"
    } finally {
      stream.cancel()
      this.#streams.delete(delivery)
      this.tell({ delivery, step })
    }
  }
}
