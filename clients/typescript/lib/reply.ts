import { column, type Encoded, mostBytes } from "./columns.js"
import { Answer, type Operation, type TimerOperation } from "./generated/simple.js"

/** A record that a function emits. If the record has no value, the value of the input record is used. */
export interface Row {
  cause: number
  value?: Encoded | null
  key?: Encoded | null
  timestamp?: bigint
  partition?: number
  topic?: string
  headers?: Buffer
}
export type Change = { key: number; operation: Operation; value: Buffer | null; mapKey?: Buffer }
type TimerChange = { key: number; operation: TimerOperation; time: bigint; name: string }

/**
 * The size limit of one message of a reply. A node accepts up to 4 MiB, and the margin leaves room for the frames of 256 outputs
 * and 256 states.
 */
const MESSAGE_BYTES = 4 * 1024 * 1024 - 64 * 1024
/**
 * The maximum size of a state value. Such a value may exceed the usual message size. Some backends have lower limits, which the
 * node checks.
 */
export const STATE_BYTES = 16 * 1024 * 1024
/** An upper bound on the size of a row's lengths, indexes and times. */
const ROW_BYTES = 48

/** Collects the reply to a call, in as many messages as necessary. */
export class Reply {
  readonly #messages: Answer[] = []
  #outputs: Row[][] = []
  #changes: Change[][] = []
  #timers: TimerChange[] = []
  #size = 0
  /** The records that the call has postponed, because they must wait for a timer that the call has set. */
  readonly postponed: number[] = []

  constructor(private readonly id: bigint) {}

  put(output: number, row: Row): void {
    this.#reserve(mostBytes(row.value) + mostBytes(row.key) + mostBytes(row.topic) + mostBytes(row.headers))
    this.#outputs[output] ??= []
    this.#outputs[output].push(row)
  }

  change(state: number, change: Change): void {
    this.#reserve(mostBytes(change.value) + mostBytes(change.mapKey), STATE_BYTES)
    this.#changes[state] ??= []
    this.#changes[state].push(change)
  }

  timer(timer: TimerChange): void {
    this.#reserve(mostBytes(timer.name))
    this.#timers.push(timer)
  }

  finish(operatorStates: Buffer[]): Answer[] {
    return [...this.#messages, { ...this.#take(), operatorStates, postponed: this.postponed }]
  }

  #reserve(bytes: number, limit = MESSAGE_BYTES): void {
    checkSize(bytes, limit)
    if (this.#size && this.#size + bytes + ROW_BYTES > MESSAGE_BYTES) this.#messages.push({ ...this.#take(), more: true })
    this.#size += bytes + ROW_BYTES
  }

  #take(): Answer {
    const outputs = this.#outputs.flatMap((rows, output) => {
      const cells = (cell: (row: Row) => Encoded | null | undefined) =>
        rows.some((row) => cell(row) !== undefined) ? column(rows.map(cell)) : undefined
      const now = BigInt(Date.now())
      const records = {
        count: rows.length,
        values: cells((row) => row.value),
        keys: cells((row) => row.key),
        topics: cells((row) => row.topic),
        headers: cells((row) => row.headers),
        timestamps: rows.some((row) => row.timestamp !== undefined) ? rows.map((row) => row.timestamp ?? now) : [],
        partitions: rows.some((row) => row.partition !== undefined) ? rows.map((row) => row.partition ?? -1) : [],
      }
      return { output, records, causes: rows.map((row) => row.cause) }
    })
    const changes = this.#changes.flatMap((rows, state) => ({
      state,
      keyIndexes: rows.map((row) => row.key),
      operations: rows.map((row) => row.operation),
      values: column(rows.map((row) => row.value)),
      mapKeys: rows.some((row) => row.mapKey) ? column(rows.map((row) => row.mapKey)) : undefined,
    }))
    const timers = {
      keyIndexes: this.#timers.map((timer) => timer.key),
      times: this.#timers.map((timer) => timer.time),
      operations: this.#timers.map((timer) => timer.operation),
      names: column(this.#timers.map((timer) => timer.name)),
    }
    this.#outputs = []
    this.#changes = []
    this.#timers = []
    this.#size = 0
    return Answer.fromPartial({ id: this.id, outputs, changes, timers: timers.times.length ? timers : undefined })
  }
}

/** Rejects data that is too large for any message. */
export function checkSize(bytes: number, limit = MESSAGE_BYTES): void {
  if (bytes > limit) throw new RangeError(`a value has ${bytes} bytes, but the limit is ${limit}`)
}
