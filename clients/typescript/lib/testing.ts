/** Runs a job in a test, without a cluster and without Kafka. @module */
import { Cells, column, decode, type Encoded, pack, toBuffer } from "./columns.js"
import { warnOnce } from "./copies.js"
import { isOn } from "./environment.js"
import {
  type Answer,
  Call,
  CallKind,
  type DeepPartial,
  type Input,
  JoinKind,
  Operation,
  StateKind,
  type Step,
  TimerOperation,
} from "./generated/simple.js"
import { isStateless } from "./graph.js"
import { Instance } from "./instance.js"
import type { Job } from "./job.js"
import { fill, type KafkaRecord } from "./kafka.js"
import { keyEncoder } from "./keys.js"
import { declines, retryOf } from "./policies.js"
import type { Row } from "./reply.js"
import { Hold } from "./testhold.js"
import { join } from "./testjoins.js"
import { isWithdrawn, type Lags, lagsOf, unstamped } from "./testlabels.js"
import { type Clock, type Host, type Item, type Keyed, window } from "./testwindows.js"

type Entry = { value: Buffer; mapKey: Buffer | null; written: number }
/**
 * A timer of a step. If `waits` is set, the timer fires only when the watermark advances, even if its time has already passed.
 */
type Due = { step: number; time: number; clock: Clock; waits: boolean; owner?: string; fire(): Promise<void> }
/** A record that waits for an earlier timer of the same key. */
type Waiting = { item: Item; argument: number }

/** Returns the id of a key within a step. */
const idOf = (step: number, { key }: Pick<Item, "key">) => `${step} ${key?.toString("hex")}`

/** The maximum number of event-time timers that a key's timers may set after the end of the input. */
const TIMERS_AT_END = 1000

/** How much longer than the holds before it a function's watermark waits, in ms, so that held values come before the timers. */
const TIME_WAIT_MARGIN = 1000

const wire = (time: number) => (Number.isFinite(time) ? BigInt(time) : time > 0 ? 2n ** 63n - 1n : -(2n ** 63n))

/** A record that a sink has received. */
export type Written = { key?: string; value?: string; timestamp: number }

const shown = ({ key, value, time }: Item): Written => ({ key: key?.toString(), value: value?.toString(), timestamp: time })

/**
 * Runs a job in one subtask, with time controlled by the test. Values and states go through their codecs, as on a cluster. If a
 * function throws and no policy handles the error, the test's current call rethrows the error. If the test run cannot reproduce a
 * cluster's result, it throws an error that says so.
 */
export class TestRun {
  readonly #instances = new Map<number, Instance>()
  readonly #states = new Map<string, Entry[]>()
  /** The handlers, indexed by step and then by key. */
  readonly #keyed: Map<string, Keyed>[]
  readonly #timers = new Map<unknown, Due>()
  /** For each sink, the items that the sink has received, and the number of those items that the test has seen. */
  readonly #written = new Map<string, { items: Item[]; seen: number }>()
  /** The waiting records of each step and key, sorted by time. */
  readonly #waiting = new Map<string, Waiting[]>()
  readonly #setAtEnd = new Map<string, number>()
  /** The watermark and the data time of each step. Time advances in one step at a time. */
  readonly #times: { watermark: number; dataTime: number }[]
  readonly #lags: Lags[]
  readonly #edges: { to: number; input: Input; hold?: Hold }[]
  /** The watermarks of the sources so far, each with the time of the clock. */
  readonly #watermarks: { watermark: number; clock: number }[] = []
  readonly #strict: boolean
  #clock = 0
  /**
   * Whether the current record has changed state or gone to several steps. Unlike a node, the test run cannot undo such effects.
   */
  #hasEffects = false
  /** The errors of the records that were skipped or became dead letters so far. */
  readonly failures: unknown[] = []

  private constructor(private readonly job: Job) {
    this.#times = job.plan.steps.map(() => ({ watermark: -Infinity, dataTime: -Infinity }))
    this.#strict = ["strict-time", "flink-semantics"].some((name) => isOn(name, job.plan.settings))
    this.#keyed = job.plan.steps.map(() => new Map())
    this.#lags = lagsOf(job.plan.steps, this.#strict)
    this.#edges = job.plan.steps.flatMap(({ inputs }, to) =>
      inputs.map((input, index) => {
        const wait = this.#lags[to]?.waits[index]
        return { to, input, hold: wait && new Hold(wait, (item) => this.#unit(() => this.#deliver(to, input, item))) }
      }),
    )
  }

  /** Opens the functions of a job, and sends the values of the job's `fromValues` sources. */
  static async start(job: Job): Promise<TestRun> {
    const test = new TestRun(job)
    await test.#open()
    const steps = [...job.plan.steps.entries()]
    const feedsTable = (from: number): boolean =>
      steps.some(([step, { inputs, join }]) =>
        inputs.some(
          (input) => input.step === from && ((input.argument === 1 && join?.kind === JoinKind.TABLE) || feedsTable(step)),
        ),
      )
    // As on a cluster, tables are read before the values that are joined with them.
    for (const [step, { givenSource }] of steps.toSorted(([a], [b]) => Number(feedsTable(b)) - Number(feedsTable(a)))) {
      const [count, values] = [givenSource?.records?.count ?? 0, new Cells(givenSource?.records?.values)]
      for (let row = 0; row < count; row++) await test.#begin(step, 0, { value: values.bytes(row), key: null, time: 0 })
    }
    await test.advance({})
    return test
  }

  /**
   * Sends records to the source with this uid, as if they came from Kafka. Records without a timestamp get the test clock's time.
   */
  async send(records: (KafkaRecord | Encoded)[], uid = "source"): Promise<void> {
    const step = this.#step(uid)
    const { kafkaSource, connectorSource } = this.job.plan.steps[step] ?? {}
    const timeColumn = (kafkaSource ?? connectorSource)?.properties["event-time"]
    for (const record of records) {
      const row: Row = { cause: 0 }
      fill(row, record)
      const [value = null, key = null] = [row.value, row.key].map((data) => (data == null ? null : toBuffer(data)))
      if (row.timestamp === undefined && timeColumn) {
        throw new Error(`reading the time from the column ${timeColumn} needs a cluster: send the record with a timestamp`)
      }
      const topic = row.topic ?? kafkaSource?.topics[0]
      await this.#begin(step, 0, { ...row, value, key, topic, time: Number(row.timestamp ?? this.#clock) })
      await this.advance({})
    }
  }

  /**
   * Advances event time, or the clock for timers and TTLs (which starts at 0), and fires the due timers. All times are ms since
   * 1970. `idleUntil` advances the watermark as the clock does while the input is idle. It fires no timers, and closes only the
   * windows whose results can be replaced. Later records for those windows produce revisions.
   */
  async advance({
    watermark = -Infinity,
    idleUntil = -Infinity,
    clock = 0,
  }: {
    watermark?: number
    idleUntil?: number
    clock?: number
  }): Promise<void> {
    if (this.#strict && idleUntil > watermark)
      throw new Error("in strict time, only records move event time: call advance({ watermark }) instead")
    this.#clock = Math.max(this.#clock, clock)
    const newest = Math.max(watermark, idleUntil)
    if (newest > (this.#watermarks.at(-1)?.watermark ?? -Infinity))
      this.#watermarks.push({ watermark: newest, clock: this.#clock })
    for (const [step, times] of this.#times.entries()) {
      const lags = this.#lags[step]
      const dataTime = Math.max(times.dataTime, watermark - (lags?.lag ?? 0))
      for (const { hold } of this.#edges.filter(({ to }) => to === step)) await hold?.release(dataTime, this.#clock)
      for (const keyed of this.#keyed[step]?.values() ?? []) await keyed.settle?.()
      const before = times.watermark
      times.watermark = lags?.waitsForData ? dataTime - lags.grace : Math.max(dataTime, this.#sourceWatermark(step))
      times.dataTime = dataTime
      const risen = times.watermark > before
      const isDue = ({ time, clock, waits }: Due) => time <= this.#now(step, clock) && (clock === "processing" || risen || !waits)
      for (;;) {
        const [first] = [...this.#timers]
          .filter(([, timer]) => timer.step === step && isDue(timer))
          .sort(([, a], [, b]) => Number(a.clock === "data") - Number(b.clock === "data") || a.time - b.time)
        if (!first) break
        this.#timers.delete(first[0])
        this.#hasEffects = false
        await first[1].fire()
        if (first[1].owner) await this.#release(step, first[1].owner)
      }
    }
  }

  /** Returns the watermark of the sources. A function gets the one from before its wait for the data. */
  #sourceWatermark(step: number): number {
    const wait = this.job.plan.steps[step]?.function && (this.#lags[step]?.timeWait || (this.#strict ? 0 : Infinity))
    const until = wait ? this.#clock - wait - TIME_WAIT_MARGIN : this.#clock
    return this.#watermarks.findLast(({ clock }) => clock <= until)?.watermark ?? -Infinity
  }

  /** Takes a checkpoint, and continues from it with new instances of the functions. */
  async restart(): Promise<void> {
    const saved: Buffer[][] = []
    for (const [step, instance] of this.#instances) {
      saved[step] = (await instance.execute(Call.fromPartial({ kind: CallKind.SNAPSHOT }))).at(-1)?.operatorStates ?? []
      await instance.close()
    }
    await this.#open(saved)
  }

  /** Ends the input: all windows and event-time timers fire, and the functions are closed. */
  async end(): Promise<void> {
    await this.advance({ watermark: Infinity })
    for (const instance of this.#instances.values()) await instance.close()
  }

  /** Returns the records that the sink with this uid has written since the last call, with keys and values as text. */
  written(uid = "sink"): Written[] {
    const sink = this.#sink(uid)
    const items = sink.items.slice(sink.seen)
    sink.seen = sink.items.length
    return items.map(shown)
  }

  /**
   * Returns all records that the sink with this uid has received since the test began, except withdrawn ones. An upsert table
   * would hold these records.
   */
  standing(uid = "sink"): Written[] {
    const { items } = this.#sink(uid)
    return items.filter((item) => !isWithdrawn(item)).map(shown)
  }

  /**
   * Returns what the operator with this uid has stored for a key: a value, an array for a list, or a Map. The result is undefined if
   * the key has no value, and empty if its list or map has no content.
   */
  state<V = unknown>(uid: string, name: string, key: unknown): V | undefined {
    const step = this.#step(uid)
    const specs = this.job.plan.steps[step]?.function?.states ?? []
    const index = specs.findIndex((spec) => spec.name === name)
    const { states, key: keyType } = this.job.works[step] ?? {}
    const { read, mapKeys } = states?.[name]?.stored ?? {}
    if (index < 0 || !read || !keyType) {
      const names = specs.map((spec) => spec.name).join(", ") || "none"
      throw new Error(`the operator "${uid}" has no keyed state "${name}"; it has ${names}`)
    }
    const live = this.#live(step, idOf(step, { key: toBuffer(keyEncoder(keyType)(key, true)) }), index)
    if (mapKeys) return new Map(live.map(({ mapKey, value }) => [decode(mapKeys, mapKey as Buffer), read(value)])) as V
    const values = live.map(({ value }) => read(value))
    return (specs[index]?.kind === StateKind.LIST ? values : values[0]) as V | undefined
  }

  #sink(uid: string): { items: Item[]; seen: number } {
    this.#step(uid)
    const sink = this.#written.get(uid) ?? { items: [], seen: 0 }
    this.#written.set(uid, sink)
    return sink
  }

  #now(step: number, clock: Clock): number {
    const times = this.#times[step]
    return clock === "processing" ? this.#clock : ((clock === "data" ? times?.dataTime : times?.watermark) as number)
  }

  /**
   * Returns the metrics of all functions since the last restart, keyed by their dot-separated groups and names. A histogram
   * appears as NAME.count and NAME.sum. Metrics of the same name in several functions are added up.
   */
  metrics(): Record<string, number> {
    const values = new Map<string, number>()
    const add = (name: string, n: number | bigint = 0) => values.set(name, (values.get(name) ?? 0) + Number(n))
    for (const metric of [...this.#instances.values()].flatMap((instance) => instance.probe.registry.values())) {
      const name = metric.group ? `${metric.group}.${metric.name}` : metric.name
      for (const n of metric.histogram?.counts ?? []) add(`${name}.count`, n)
      add(metric.histogram ? `${name}.sum` : name, metric.histogram?.sum ?? metric.counter ?? metric.gauge)
    }
    return Object.fromEntries(values)
  }

  #step(uid: string): number {
    const uids = this.job.plan.steps.map((step) => step.uid)
    if (!uids.includes(uid)) throw new Error(`the job has no operator "${uid}", only ${uids.join(", ")}`)
    return uids.indexOf(uid)
  }

  async #open(saved?: Buffer[][]): Promise<void> {
    for (const [step, work] of this.job.works.entries()) {
      if (!work) continue
      const { jobName } = this.job.plan
      const open = { jobName, parallelism: 1, restored: !!saved, operatorStates: saved?.[step], sortsKeys: true }
      this.#instances.set(step, new Instance(work, isOn("object-reuse", this.job.plan.settings)))
      await this.#instances.get(step)?.execute(Call.fromPartial({ kind: CallKind.OPEN, open }))
    }
  }

  /** Emits a record, a window's result or a pair, each of which fails on its own. */
  #begin(from: number, output: number, item: Item): Promise<void> {
    return this.#unit(() => this.#put(from, output, item))
  }

  /** Runs work whose failure undoes nothing that came before it. */
  async #unit(work: () => Promise<void>): Promise<void> {
    const before = this.#hasEffects
    this.#hasEffects = false
    await work()
    this.#hasEffects = before
  }

  async #put(from: number, output: number, item: Item): Promise<void> {
    const takers = this.#edges.filter(({ input }) => input.step === from && input.output === output)
    this.#hasEffects ||= takers.length > 1
    for (const { to, input, hold } of takers) {
      await (hold ? hold.take(item, this.#now(to, "data"), this.#clock) : this.#deliver(to, input, item))
    }
  }

  async #deliver(index: number, { argument, keyType }: Input, item: Item): Promise<void> {
    const step = this.job.plan.steps[index] as Step
    if (step.function) await this.#take(index, item, !!keyType, argument)
    else if (step.elsewhere) throw new Error(`the operator "${step.uid}" runs in another program, and needs a cluster`)
    else if (step.builtIn) throw new Error(`the operator "${step.uid}" is built into the nodes, and needs a cluster`)
    else if (step.join?.mergesRows) throw new Error(`the join "${step.uid}" takes changes, and needs a cluster`)
    else await this.#builtin(index, step, item).take(item, argument)
  }

  /**
   * Calls a function under its error policy. A skipped record has no answers. Retries do not actually wait, but their delays
   * count toward the timeout.
   */
  async #attempt(step: number, call: Call): Promise<Answer[]> {
    const { policy, jobPolicy = this.job.plan.settings["execution.record-errors.action"] === "skip" ? "skip" : "fail" } =
      this.job.works[step] ?? {}
    for (let [wait, waited] = [0, 0]; ; waited += wait) {
      try {
        return (await this.#instances.get(step)?.execute(call)) ?? []
      } catch (error) {
        const own = declines(policy, error) ? undefined : policy
        const action = own ?? (declines(jobPolicy, error) ? "fail" : jobPolicy)
        const retry = retryOf(action)
        const { initialBackoff = 100, maxBackoff = 10_000, timeout = 300_000 } = retry ?? {}
        wait = Math.max(Math.min(2 * wait || initialBackoff, maxBackoff), 1)
        if (retry && waited < timeout) continue
        if (retry || action === "fail" || (!own && this.job.plan.steps[step]?.function?.sink)) throw error
        if (this.#hasEffects) {
          const what = "a record has failed after earlier operators had changed state for it or had sent it several ways"
          throw new Error(`${what}. Undoing those effects needs a cluster`, { cause: error })
        }
        this.failures.push(error)
        return []
      }
    }
  }

  /** Returns the handler for a key's records in a built-in step. */
  #builtin(index: number, step: Step, { key }: Item): Keyed {
    const [all, id] = [this.#keyed[index] as Map<string, Keyed>, step.window || step.join ? `${key?.toString("hex")}` : ""]
    const keyed = all.get(id) ?? this.#make(step, key, this.#host(index))
    all.set(id, keyed)
    return keyed
  }

  #make(step: Step, key: Item["key"], host: Host): Keyed {
    if (step.window) return window(step.window, key, host)
    if (step.join) return join(step.join, host)
    return { take: async (item) => (step.final ? host.put(item) : void this.#sink(step.uid).items.push(item)) }
  }

  #host(index: number): Host {
    return {
      strict: this.#strict,
      ownLag: this.#lags[index]?.ownLag ?? 0,
      takesProvisional: this.#lags[index]?.takesProvisional ?? false,
      now: (clock = "event") => this.#now(index, clock),
      at: (time, clock, fire, waits = false) => this.#timers.set(fire, { step: index, time, clock, waits, fire }),
      put: (item, output = 0) => this.#begin(index, output, item),
      fold: async (step, list) => {
        const call = Call.fromPartial({ kind: CallKind.RECORDS, records: { count: 1, values: column([list]) } })
        this.#hasEffects = true // a node would have skipped only the failing value, on arrival
        const outputs = (await this.#attempt(step, call)).flatMap((answer) => answer.outputs)
        return new Cells(outputs[0]?.records?.values).bytes(0) as Buffer
      },
    }
  }

  /** Passes a record to a function, unless the record must wait for a timer. */
  async #take(step: number, item: Item, keyed: boolean, argument: number): Promise<void> {
    const id = idOf(step, item)
    const watermark = this.#now(step, "event")
    const waiting = this.#waiting.get(id) ?? []
    const blocked = this.#firstTimer(id, watermark) < item.time || (waiting[0]?.item.time ?? Infinity) <= item.time
    if (keyed && blocked && !this.#strict && item.time > watermark) {
      const all = [...waiting, { item, argument }].sort((a, b) => a.item.time - b.item.time)
      this.#waiting.set(id, all)
      return
    }
    await this.#call(step, item, keyed, { kind: CallKind.RECORDS, argument })
    await this.#release(step, id)
  }

  /** Returns the time of a key's first event-time timer after the given time. */
  #firstTimer(id: string, after = -Infinity): number {
    const own = [...this.#timers.values()].filter(({ owner, clock, time }) => owner === id && clock === "event" && time > after)
    return own.reduce((first, { time }) => Math.min(first, time), Infinity)
  }

  /** Passes a function the records of a key that are no longer blocked by a timer. */
  async #release(step: number, id: string): Promise<void> {
    const waiting = this.#waiting.get(id) ?? []
    while (waiting[0] && waiting[0].item.time <= this.#firstTimer(id)) {
      const { item, argument } = waiting.shift() as Waiting
      this.#hasEffects = false
      await this.#call(step, item, true, { kind: CallKind.RECORDS, argument }, item.time - 1)
    }
  }

  /**
   * Calls a step's function. The watermark that the function sees stays below `ceiling` and below the timestamps of waiting
   * records.
   */
  async #call(step: number, item: Item, keyed: boolean, call: DeepPartial<Call>, ceiling = Infinity): Promise<void> {
    const id = idOf(step, item)
    const watermark = Math.min(this.#now(step, "event"), ceiling, (this.#waiting.get(id)?.[0]?.item.time ?? Infinity) - 1)
    const states = this.job.plan.steps[step]?.function?.states.map(({ kind }, state) => {
      const live = this.#live(step, id, state)
      const many = kind === StateKind.LIST || kind === StateKind.MAP
      return column([many ? pack(live.flatMap(({ mapKey, value }) => (mapKey ? [mapKey, value] : [value]))) : live[0]?.value])
    })
    const [values, keys, rights, headers, topics, revisions] = [
      item.value,
      item.key,
      item.right,
      item.headers,
      item.topic,
      item.revision,
    ].map((cell) => column([cell]))
    const [timestamps, windowStarts, windowEnds] = [item.time, item.start, item.end].map((time) => [wire(time ?? 0)])
    const records = {
      count: 1,
      values,
      keys,
      rights,
      headers,
      topics,
      revisions,
      timestamps,
      windowStarts,
      windowEnds,
      partitions: [item.partition ?? 0],
    }
    const times = { watermark: wire(watermark), processingTime: wire(this.#clock) }
    const made = Call.fromPartial({ ...call, ...times, records, ...(keyed && { keys, keyIndexes: [0], states }) })
    const label = isStateless(this.job.plan.steps[step] as Step) ? item.label : unstamped(item.label)
    for (const answer of await this.#attempt(step, made)) {
      const emitted = answer.outputs.reduce((count, { records }) => count + (records?.count ?? 0), 0)
      this.#hasEffects ||= answer.changes.length > 0 || !!answer.timers || emitted > 1
      this.#change(id, answer)
      this.#setTimers(step, id, item, answer, call.kind === CallKind.EVENT_TIMERS && watermark === Infinity)
      for (const { output, records: out } of answer.outputs) {
        const [values, keys] = [new Cells(out?.values), new Cells(out?.keys)]
        for (let row = 0; row < (out?.count ?? 0); row++) {
          const time = Number(out?.timestamps[row] ?? item.time)
          const value = out?.values ? values.bytes(row) : item.value
          await this.#put(step, output, { value, key: keys.bytes(row), time, label })
        }
      }
    }
  }

  /** Returns the entries of a key's state that have not expired. */
  #live(step: number, id: string, state: number): Entry[] {
    const { ttlMs, ttlReturnExpired } = this.job.plan.steps[step]?.function?.states[state] ?? {}
    return this.#entries(id, state).filter(({ written }) => !ttlMs || ttlReturnExpired || written + Number(ttlMs) > this.#clock)
  }

  #entries(id: string, state: number): Entry[] {
    return this.#states.get(`${id} ${state}`) ?? []
  }

  #change(id: string, answer: Answer): void {
    for (const { state, operations, ...columns } of answer.changes) {
      const [values, mapKeys] = [new Cells(columns.values), new Cells(columns.mapKeys)]
      for (const [row, operation] of operations.entries()) {
        const [value, mapKey] = [values.bytes(row), mapKeys.bytes(row)]
        const kept =
          operation === Operation.SET ? [] : this.#entries(id, state).filter((entry) => !mapKey?.equals(entry.mapKey as Buffer))
        this.#states.set(`${id} ${state}`, value ? [...kept, { value, mapKey, written: this.#clock }] : kept)
      }
    }
  }

  #setTimers(step: number, id: string, { key }: Item, { timers }: Answer, atEnd: boolean): void {
    const names = new Cells(timers?.names)
    for (const [row, operation] of timers?.operations.entries() ?? []) {
      const [time, value, processingTime] = [
        Number(timers?.times[row]),
        names.bytes(row),
        operation >= TimerOperation.SET_PROCESSING,
      ]
      const kind = processingTime ? CallKind.PROCESSING_TIMERS : CallKind.EVENT_TIMERS
      const [timer, fire] = [`${id} ${kind} ${time} ${value}`, () => this.#call(step, { key, value, time }, true, { kind })]
      if (atEnd && operation === TimerOperation.SET_EVENT) this.#setAtEnd.set(id, (this.#setAtEnd.get(id) ?? 0) + 1)
      const clock = processingTime ? "processing" : "event"
      if (operation === TimerOperation.DELETE_EVENT || operation === TimerOperation.DELETE_PROCESSING) this.#timers.delete(timer)
      else if ((this.#setAtEnd.get(id) ?? 0) <= TIMERS_AT_END)
        this.#timers.set(timer, { step, time, clock, waits: this.#strict, owner: id, fire })
      else
        warnOnce(`timers keep setting new ones after the end of the input; those beyond ${TIMERS_AT_END} for a key are ignored`)
    }
  }
}
