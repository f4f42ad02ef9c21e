// Sinks that hand committed output to a function of the program (rule K17).
import { inspect } from "node:util"
import { refuse } from "./codecs.js"
import { Cells, type Codec } from "./columns.js"
import { DeliverRequest, DeliverResponse } from "./generated/simple.js"
import type { Work } from "./instance.js"

/** A batch of output whose checkpoint has completed. A redelivered batch has the same id and values. */
export interface Committed<T> {
  values: T[]
  /** Unique among all batches. Use the id as an idempotency key. */
  id: string
  /** An idempotency key for each value. */
  valueIds: string[]
  /** The id of the sink. It changes with every restore, new version and rescale. */
  sink: string
  /** Increases with each batch of one sink id. It can exceed 2^53, so never convert it to a number. */
  position: bigint
  /** Aborts when the node stops waiting for the function. The node will then send the batch again. */
  signal: AbortSignal
  /** Reports a value that the target will never accept. The job's policy for failed records applies to that value. */
  reject(index: number, reason: string): void
}

const REASON_CHARACTERS = 500

export function committedWork<T>(f: (batch: Committed<T>) => unknown, codec: Codec<T>): Work {
  return {
    async deliver({ id, sink, position, records }, signal) {
      const [cells, offsets, reasons] = [new Cells(records?.values), records?.offsets ?? [], [] as string[]]
      const reject = (index: number, reason: string) => {
        if (offsets[index] === undefined) refuse(index, `an index into a batch of ${offsets.length} values`)
        reasons[index] = String(reason).slice(0, REASON_CHARACTERS)
      }
      const [values, valueIds] = [offsets.map((_, row) => cells.read(codec, row)), offsets.map((offset) => `${id}/${offset}`)]
      await f({ values, id, valueIds, sink, position, signal, reject })
      return reasons.flatMap((reason, index) => ({ index, reason }))
    },
  }
}

/** Calls a sink's function with one batch at a time, even if a batch is redelivered while the function is still running. */
export class Receiver {
  #last: Promise<unknown> = Promise.resolve()
  #current?: AbortController

  constructor(
    private readonly work: Work,
    private readonly warn: (text: string) => void,
  ) {}

  /** Handles an encoded DeliverResponse and returns the reply. It never rejects. */
  answer(message: Uint8Array): Promise<Uint8Array> {
    this.#current = new AbortController()
    const [batch, { signal }] = [DeliverResponse.decode(message), this.#current]
    const answered = this.#last.then(() => this.#call(batch, signal))
    this.#last = answered
    return answered.then((request) => DeliverRequest.encode(DeliverRequest.fromPartial(request)).finish())
  }

  /** Abandons the current batch because its stream has ended. */
  abort(): void {
    this.#current?.abort()
  }

  async #call(batch: DeliverResponse, signal: AbortSignal): Promise<Partial<DeliverRequest>> {
    try {
      signal.throwIfAborted()
      return { rejections: await this.work.deliver?.(batch, signal) }
    } catch (error) {
      // Report only the message and the stack, because the other fields of an HTTP client's error may hold credentials.
      const [text, stack] = error instanceof Error ? [`${error.name}: ${error.message}`, error.stack] : [inspect(error)]
      if (!signal.aborted) this.warn(`a sink has failed, and will get the batch ${batch.id} again: ${stack ?? text}`)
      return { failure: text.slice(0, REASON_CHARACTERS) }
    }
  }
}
