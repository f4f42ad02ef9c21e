import { inspect } from "node:util"
import { instant, string } from "./codecs.js"
import { Cells, type Codec, column, pack } from "./columns.js"
import { copy } from "./copies.js"
import {
  Answer,
  Call,
  CallKind,
  type DeliverResponse,
  type Found,
  Open,
  type Read,
  Records,
  type Rejection,
  TimerOperation,
} from "./generated/simple.js"
import type { MetricGroup } from "./metrics.js"
import type { RecordErrorAction } from "./options.js"
import { declines, UnreadableRow } from "./policies.js"
import { CLOSED, IDLE, type Logger, Probe } from "./probe.js"
import { References } from "./references.js"
import { checkSize, Reply } from "./reply.js"
import { type Declarations, isKeyed, specs, Table } from "./state.js"

/** Names a second output of a function or a window; see `sideOutput`. */
export interface SideOutput<T> {
  readonly codec: Codec<T>
}

/** A timer of the current key. Times are ms since 1970. Timers that differ in any field are distinct. */
export interface Timer {
  time: number
  /** Whether the timer fires by the nodes' clock instead of the watermark. */
  processingTime?: boolean
  name?: string
}

/**
 * Tells a function where it runs, and describes the current record or timer. The context is valid until the function returns, or
 * until the function's promise settles.
 */
export interface Context<K = undefined> {
  readonly key: K
  /**
   * The timestamp of the current record or timer, in ms since 1970. Like `watermark` and `processingTime`, it is available only
   * with the option `time` or `onTimer`.
   */
  readonly timestamp: number
  /**
   * The watermark: -Infinity at first, and Infinity at the end of time. In `onTimer` it is the watermark that fired the
   * timer.
   */
  readonly watermark: number
  /** The time on the nodes' clock. */
  readonly processingTime: number
  readonly subtask: { jobName: string; subtaskIndex: number; parallelism: number; restored: boolean }
  /** Creates the function's own counters, gauges and histograms. The group and its metrics may be kept until `close`. */
  readonly metrics: MetricGroup
  /** Writes to the program's log. With `pipeline.forward-program-logs`, the lines also appear in the console. */
  readonly log: Logger
  setTimer(timer: Timer): void
  deleteTimer(timer: Timer): void
  emit<T>(to: SideOutput<T>, value: T): void
}

/**
 * A promise for unfinished work, or undefined if the work is done. This spares synchronous functions from allocating a promise.
 */
export type Pending = Promise<unknown> | undefined

/** What the program does for a step. */
export interface Work {
  record?(at: Instance): Pending
  timer?(timer: Timer, at: Instance): Pending
  /** Called after the last record of a call. */
  batch?(at: Instance): unknown
  /** This method and the next answer the calls for a source that the program reads. */
  splits?(at: Instance): Promise<Answer[]>
  poll?(at: Instance): Promise<Answer[]>
  /** Receives a batch of committed output. */
  deliver?(batch: DeliverResponse, signal: AbortSignal): Promise<Rejection[]>
  hooks?: Partial<Record<"open" | "snapshot" | "close", (states: never, context: never) => unknown>>
  states?: Declarations
  key?: Codec<unknown>
  time?: boolean
  /** The step's and the job's policies for failed records. */
  policy?: RecordErrorAction
  jobPolicy?: RecordErrorAction
  /** The uid of the step, and the names of the step's functions. */
  uid?: string
  functions?: string[]
}

/** One function step in one attempt of a subtask. It answers the calls of the node. */
export class Instance implements Context<unknown> {
  readonly states: Record<string, unknown> = {}
  readonly #tables: Table[] = []
  readonly probe: Probe
  /** An array whose only element is the index of the running function. */
  readonly running: Int32Array
  readonly metrics: MetricGroup
  log: Logger = console
  #closed = false
  #ofCall?: AbortController
  subtask = Open.create()
  call = Call.create()
  records = Records.create()
  cells = cellsOf(this.call)
  reply = new Reply(0n)
  /** The index of the current record or timer within the call. */
  row = -1
  /** The timestamp that the program has assigned to the current record. */
  assigned: bigint | undefined
  /** The values that the current function has emitted to side outputs. */
  emitted: [SideOutput<unknown>, unknown][] = []
  /** The values that a sink has collected from this call. */
  taken: unknown[] = []
  /** A reference to the current record's value as it was read, until an output uses the reference. */
  given: string | undefined
  /** The earliest event-time timer that this call has set, by key index. */
  readonly #firstTimers = new Map<number, bigint>()
  /** For each call of the latest round, the functions that revert its changes to operator state. */
  #reverts: (() => void)[][] = []
  #round = 0n
  readonly #readers = new Map<Codec<unknown>, Codec<unknown>>()

  constructor(
    private readonly work: Work,
    readonly objectReuse = false,
    /** Shared by all instances of an attempt. */
    readonly references = new References(),
    /** Reads a list or map that was omitted from the call with this id. */
    private readonly read?: (id: bigint, read: Read) => Found,
  ) {
    this.probe = new Probe(work.functions, work.uid)
    this.running = this.probe.times.running
    this.metrics = this.probe.registry.group()
    for (const spec of specs(work.states ?? {})) {
      const table = new Table(spec, isKeyed(spec) ? () => this.#keyIndex(`the state ${spec.name}`) : () => 0)
      this.#tables.push(table)
      this.states[spec.name] = work.states?.[spec.name]?.open(table)
    }
  }

  /** Aborts if the instance is closed during the current call. */
  get signal(): AbortSignal {
    this.#ofCall ??= new AbortController()
    return this.#ofCall.signal
  }

  get key(): unknown {
    return this.work.key && this.call.keys ? this.cells.keys.read(this.work.key, this.#keyIndex("the key")) : undefined
  }

  get timestamp(): number {
    return this.#time(this.records.timestamps[this.row] ?? 0n)
  }

  get watermark(): number {
    return this.#time(this.call.watermark)
  }

  get processingTime(): number {
    return this.#time(this.call.processingTime)
  }

  setTimer(timer: Timer): void {
    this.#timer(timer, timer.processingTime ? TimerOperation.SET_PROCESSING : TimerOperation.SET_EVENT)
  }

  deleteTimer(timer: Timer): void {
    this.#timer(timer, timer.processingTime ? TimerOperation.DELETE_PROCESSING : TimerOperation.DELETE_EVENT)
  }

  emit<T>(to: SideOutput<T>, value: T): void {
    this.emitted.push([to, this.objectReuse ? value : copy(value)])
  }

  /** Reads the current value, which an earlier step of the program has emitted, perhaps as a reference. */
  readOwn<T>(codec: Codec<T>): T {
    if (!this.#readers.has(codec)) this.#readers.set(codec, this.references.reading(codec, false))
    return this.cells.values.read(this.#readers.get(codec) as Codec<T>, this.row)
  }

  /** Returns the messages that answer a call. They report a failure if the program's code throws. */
  async answer(call: Call): Promise<Answer[]> {
    try {
      this.probe.begin(call.peeks)
      this.running[0] = 0
      const parts = await this.execute(call)
      const { samples } = this.probe
      return samples.length ? [Answer.fromPartial({ id: call.id, samples, more: true }), ...parts] : parts
    } catch (thrown) {
      const error = thrown instanceof Error ? thrown : new Error(inspect(thrown))
      const [exception, message, stack] = [error.name, error.message, error.stack].map((text) => String(text).slice(0, 8192))
      const noRetry = declines(this.work.policy ?? this.work.jobPolicy, thrown)
      const unreadable = thrown instanceof UnreadableRow
      const failure = { record: Math.max(this.row, 0), exception, message, stack, noRetry, unreadable }
      return [Answer.fromPartial({ id: call.id, failure })]
    } finally {
      this.row = -1
      this.running[0] = this.#closed ? CLOSED : IDLE
    }
  }

  async execute(call: Call): Promise<Answer[]> {
    if (call.kind === CallKind.CLOSE) return this.close().then(() => [Answer.fromPartial({ id: call.id })])
    const [keyed, own] = [true, false].map((kind) => this.#tables.filter((table) => isKeyed(table.spec) === kind)) as [
      Table[],
      Table[],
    ]
    Object.assign(this, { call, records: call.records ?? Records.create(), cells: cellsOf(call), emitted: [], taken: [] })
    this.reply = new Reply(call.id)
    this.#ofCall = undefined
    this.#firstTimers.clear()
    if (call.kind === CallKind.SPLITS && this.work.splits) return this.work.splits(this)
    if (call.kind === CallKind.POLL && this.work.poll) return this.work.poll(this)
    this.references.enter(call.round)
    if (own.length) this.#beginChanges(call, own)
    if (call.kind === CallKind.OPEN) {
      this.subtask = call.open ?? this.subtask
      for (const [i, table] of own.entries()) table.load(column([this.subtask.operatorStates[i]]))
      await this.#hook("open")
    } else if (call.kind === CallKind.SNAPSHOT) {
      await this.#hook("snapshot")
      const contents = own.map((table) => pack(table.snapshot()))
      checkSize(contents.reduce((size, content) => size + content.length, 0))
      return this.reply.finish(contents)
    } else {
      for (const [state, table] of keyed.entries()) {
        table.load(call.states[state])
        table.leftOut = new Set(call.leftOut.filter((read) => read.state === state).map((read) => read.keyIndex))
        table.ask = (keyIndex, mapKey) => this.read?.(call.id, { state, keyIndex, mapKey })
      }
      for (this.row = 0; this.row < this.records.count && !this.#closed; this.row++) {
        if (call.mayPostpone && this.#isBehindTimer()) {
          this.reply.postponed.push(this.row)
          continue
        }
        const pending = call.kind === CallKind.RECORDS ? this.work.record?.(this) : this.#fire()
        if (!pending) continue
        await pending
        this.running[0] = 0
      }
      this.row = -1
      await this.work.batch?.(this)
      for (const [i, table] of keyed.entries()) for (const change of table.changes.flat()) this.reply.change(i, change)
    }
    return this.reply.finish([])
  }

  /** Closes the instance. A running call ends after the current record. */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    this.running[0] = CLOSED
    this.#ofCall?.abort()
    await this.#hook("close")
  }

  /** Reverts the changes to operator state that the node has undone, and begins to note those of this call (rule S12). */
  #beginChanges({ undoneCalls, round }: Call, tables: Table[]): void {
    const undone = this.#reverts.splice(this.#reverts.length - undoneCalls).flat()
    for (const revert of undone.reverse()) revert()
    if (round !== this.#round) this.#reverts = []
    this.#round = round
    const reverts = round ? [] : undefined
    if (reverts) this.#reverts.push(reverts)
    for (const table of tables) table.reverts = reverts
  }

  #hook(name: "open" | "snapshot" | "close"): unknown {
    return this.work.hooks?.[name]?.(this.states as never, this as never)
  }

  /** Whether the current record must wait for a timer that an earlier record of this call has set (rule S11). */
  #isBehindTimer(): boolean {
    const timer = this.#firstTimers.get(this.#keyIndex("a timer"))
    const time = this.records.timestamps[this.row] ?? 0n
    return timer !== undefined && time > timer && time > this.call.watermark
  }

  #fire(): Pending {
    const processingTime = this.call.kind === CallKind.PROCESSING_TIMERS
    return this.work.timer?.({ time: this.timestamp, processingTime, name: this.cells.values.read(string, this.row) }, this)
  }

  #keyIndex(what: string): number {
    const index = this.call.keyIndexes[this.row]
    if (index === undefined) throw new Error(`${what} is available only while a record or a timer of a keyed stream is processed`)
    return index
  }

  #time(ms: bigint): number {
    if (!this.work.time) throw new Error("a function that reads timestamps or watermarks needs the option time: true, or onTimer")
    const time = Number(ms)
    return Math.abs(time) >= 2 ** 63 ? time * Infinity : time
  }

  #timer({ time, name = "" }: Timer, operation: TimerOperation): void {
    if (!this.work.timer) throw new Error("a function that sets timers needs the option onTimer")
    const key = this.#keyIndex("a timer")
    const at = instant(time)
    this.reply.timer({ key, operation, time: at, name })
    const first = this.#firstTimers.get(key)
    if (operation === TimerOperation.SET_EVENT && (first === undefined || at < first)) this.#firstTimers.set(key, at)
  }
}

function cellsOf({ keys, records }: Call) {
  const [values, rights] = [new Cells(records?.values), new Cells(records?.rights)]
  return {
    values,
    rights,
    keys: new Cells(keys ?? records?.keys),
    headers: new Cells(records?.headers),
    topics: new Cells(records?.topics),
    revisions: new Cells(records?.revisions),
  }
}
