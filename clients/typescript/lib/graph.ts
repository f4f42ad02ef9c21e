import { types } from "node:util"
import type { Codec } from "./columns.js"
import { copy } from "./copies.js"
import { type DeepPartial, FunctionKind, type Input, JoinKind, Step } from "./generated/simple.js"
import type { Instance, Pending, SideOutput, Work } from "./instance.js"
import type { OperatorOptions, RecordErrorAction } from "./options.js"
import { recordErrors } from "./policyspec.js"
import { uidsOf } from "./uids.js"

export type Edge = Partial<Input> & { from: Vertex; keySchema?: string; tap?: Origin }
/** What the checks of changes need to know of a tap. */
type Origin = Pick<Tap<unknown>, "functions" | "before">
export type Next<T> = (value: T, at: Instance) => Pending

let vertices = 0

/** A step of the plan. A step with `work` is a function of the program; the node runs all others. */
export class Vertex {
  readonly order = vertices++
  readonly neighbours: Vertex[] = []
  readonly sides = new Map<SideOutput<unknown>, Tap<unknown>>()
  outputs = 0
  /** The outputs that forward the call's values to steps that can read references. */
  readonly passing: number[] = []
  work?: Work
  /** For a window, the function that computes its accumulators. */
  fold?: Vertex
  /** The node-side step whose output this step decodes. This step's first function is named after that step's uid. */
  decodes?: Vertex
  /** The names of the functions that have joined the step after the step's first function. */
  readonly joined: string[] = []

  /**
   * If `keeps` is set, the step has state or positions, and must have a unique uid. Other steps get a numeric suffix if
   * necessary.
   */
  constructor(
    readonly step: DeepPartial<Step> & { uid: string; unnamed?: boolean; onRecordError?: RecordErrorAction },
    readonly edges: Edge[],
    readonly keeps = true,
  ) {
    for (const { from } of edges) {
      from.neighbours.push(this)
      this.neighbours.push(from)
    }
  }
}

/**
 * A point in a function step that values pass through. Stateless functions join the step there, which saves a round trip each.
 */
export class Tap<T> {
  readonly #consumers: Next<never>[] = []

  /** Whether the producer has decoded or copied the values and keeps no reference to them. */
  handsOver = false
  /** The index, within its step, of the function that emits here. */
  emitter = 0
  /** Whether the values have already passed another tap of the same function. If so, a peek has already sampled them. */
  repeats = false
  /** The kinds of the program's functions that the values have passed in this step, in order. */
  functions: FunctionKind[] = []
  /** The tap from which the last of those functions gets its values. */
  before?: Origin
  /** Whether the consumers of the values want each version of a provisional result. */
  revisions = false

  /** If `given` is set, the values are still the call's input, decoded with that codec, and need not be sent back. */
  constructor(
    readonly vertex: Vertex,
    public given?: Codec<unknown>,
  ) {}

  add(consumer: Next<T>): void {
    this.#consumers.push(consumer)
  }

  /** Returns a version of the value that a function may safely modify or keep. */
  own(value: T, at: Instance): T {
    return at.objectReuse || (this.handsOver && this.#consumers.length === 1) ? value : copy(value)
  }

  put(value: T, at: Instance): Pending {
    const all = this.#consumers as Next<T>[]
    if (at.probe.peeks && !this.repeats) at.probe.sample(this.emitter, value, at.row)
    const pending = all.length === 1 ? all[0]?.(value, at) : this.#fanOut(value, at)
    if (!pending) at.running[0] = this.emitter
    return pending
  }

  /**
   * Passes a value to several consumers. This method is separate from `put`, where the closure would cost an allocation per
   * value.
   */
  #fanOut(value: T, at: Instance): Pending {
    return each(this.#consumers as Next<T>[], (consumer) => consumer(value, at))
  }

  /** Emits a function's result: nothing for undefined, and every yielded value for a generator. */
  putResult(result: unknown, at: Instance): Pending {
    return after(result, (value) => {
      if (typeof value === "object" && types.isGeneratorObject(value)) return each(value, (one) => this.put(one as T, at))
      return value === undefined ? undefined : this.put(value as T, at)
    })
  }
}

/** Returns the fields of a step that come from its options. */
export const placed = (options: OperatorOptions, uid: string) => ({
  uid: options.uid ?? uid,
  unnamed: options.uid === undefined,
  parallelism: options.parallelism,
  maxParallelism: options.maxParallelism,
  newChain: options.startNewChain,
  onRecordError: options.onRecordError,
})

/** Creates a function step that reads an output of a node-side step. The downstream functions run in the new step. */
export function behind<T>(from: Vertex, read: (at: Instance, tap: Tap<T>) => Pending, given?: Codec<T>, output = 0): Tap<T> {
  const step = { ...placed(from.step, ""), uid: `${from.step.uid}-${output ? "late" : "functions"}`, function: {} }
  const tap = new Tap<T>(new Vertex(step, [{ from, output }], false), given)
  tap.vertex.work = { record: (at) => read(at, tap) }
  tap.vertex.decodes = output ? undefined : from
  tap.handsOver = true
  return tap
}

/** Calls `f` with the value immediately, or once the promise resolves. */
export function after<T>(value: T | PromiseLike<T>, f: (value: T) => Pending): Pending {
  const waits = typeof value === "object" && typeof (value as PromiseLike<T> | null)?.then === "function"
  return waits ? Promise.resolve(value).then(f) : f(value as T)
}

/** Calls `f` for each item in order, and awaits only when necessary. */
export function each<T>(items: Iterable<T> | AsyncIterable<T>, f: (item: T) => Pending): Pending {
  const rest = async (first: Pending, others: Iterable<T> | AsyncIterable<T>) => {
    await first
    for await (const item of others) await f(item)
  }
  if (Symbol.asyncIterator in Object(items)) return rest(undefined, items)
  const iterator = (items as Iterable<T>)[Symbol.iterator]()
  for (let item = iterator.next(); !item.done; item = iterator.next()) {
    const pending = f(item.value)
    if (pending) return rest(pending, { [Symbol.iterator]: () => iterator })
  }
  return undefined
}

/** Returns all steps connected to `ends`, and the Work of each step. Each step comes after its inputs. */
export function compile(ends: Vertex[], ofJob?: RecordErrorAction): { steps: Step[]; works: (Work | undefined)[] } {
  const all = connectedTo(ends)
  const keeping = all.filter((vertex) => vertex.keeps)
  const kept = uidsOf(keeping.map(({ step }) => step))
  const uids = new Set(kept)
  const uidOf = (vertex: Vertex): string =>
    vertex.decodes ? `${uidOf(vertex.decodes)}-functions` : (kept[keeping.indexOf(vertex)] ?? vertex.step.uid)
  const steps = all.map((vertex, index) => {
    const { step, edges, keeps, fold } = vertex
    if (step.window && fold) step.window.fold = all.indexOf(fold)
    const uid = !keeps && uids.has(uidOf(vertex)) ? `${uidOf(vertex)}-${index}` : uidOf(vertex)
    uids.add(uid)
    const onError = recordErrors(step.onRecordError)
    const schemas = { ...step.schemas, keys: edges.find((edge) => edge.keySchema)?.keySchema }
    return Step.fromPartial({
      ...step,
      uid,
      onError,
      schemas,
      inputs: edges.map((edge) => ({ ...edge, step: all.indexOf(edge.from) })),
    })
  })
  for (const input of steps.flatMap((step) => step.inputs)) {
    const from = steps[input.step] as Step
    input.revisions ||= isStateless(from) && from.inputs.some((before) => before.revisions)
  }
  const works = all.map((vertex, index) => {
    const [{ work, step, joined }, uid] = [vertex, steps[index]?.uid ?? ""]
    const owner = vertex.decodes ?? all.find((window) => window.fold === vertex)
    const functions = [owner ? uidOf(owner) : uid, ...joined.map((name) => claim(name, uids))]
    return work && { ...work, uid, functions, policy: step.onRecordError, jobPolicy: ofJob }
  })
  return { steps, works }
}

/** Reports whether a step is a function whose output keeps the stamps of its input. */
export function isStateless({ function: f, inputs }: Step): boolean {
  return !!f && !f.operatorStates.length && !f.snapshots && !f.capacity && !inputs.some((input) => input.keyType)
}

/** Reports whether values have passed `asEvents`, among the given functions of a step or before that step. */
export function areEvents({ step, edges }: Vertex, functions: FunctionKind[] = []): boolean {
  if (functions.includes(FunctionKind.EVENTS)) return true
  const causes = edges.filter((edge) => !(step.join && edge.argument))
  return causes.length > 0 && step.builtIn?.name !== "sql" && causes.every((edge) => areEvents(edge.from, edge.functions))
}

/**
 * Reports whether the values of a step become rows that are kept by key: in the table of a join, in a sink with a key, or in a
 * keyed input of a query. Only functions without keys may be in between.
 */
export function feedsRows(from: Vertex): boolean {
  const keeps = (to: Vertex, edge: Edge) => keepsRows(to, edge) || (!!to.step.function && !edge.keyType && feedsRows(to))
  const carriesRows = (edge: Edge) => edge.from === from && !edge.functions?.includes(FunctionKind.EVENTS)
  return from.neighbours.some((to) => to.edges.some((edge) => carriesRows(edge) && keeps(to, edge)))
}

function keepsRows({ step: { join, connectorSink, builtIn } }: Vertex, edge: Edge): boolean {
  if (join) return edge.argument === 1 && (join.kind === JoinKind.TABLE || join.kind === JoinKind.TABLE_AS_OF)
  return !!(connectorSink ?? builtIn)?.properties?.key
}

/**
 * Reports whether the changes of a step, or of one of its taps, reach a consumer that keeps rows by key, or any sink or query as
 * they are.
 */
export function isApplied(from: Vertex, tap?: Origin, converted = false): boolean {
  const follows = (other?: Origin): boolean => other === tap || (!!other && follows(other.before))
  const applies = (to: Vertex, edge: Edge) => {
    const kinds = edge.functions?.slice(tap?.functions.length) ?? []
    if (edge.from !== from || !follows(edge.tap) || kinds.includes(FunctionKind.EVENTS)) return false
    const other = converted || (to.step.name === "Sink: Print" ? kinds.slice(0, -1) : kinds).includes(FunctionKind.MAP)
    return keepsRows(to, edge) || (!other && !(to.step.function && to.outputs)) || isApplied(to, undefined, other)
  }
  return from.neighbours.some((to) => to.edges.some((edge) => applies(to, edge)))
}

/** Returns the vertices that are connected to any of the given ones, in the order in which they were made. */
export function connectedTo(ends: Vertex[]): Vertex[] {
  const found = new Set(ends)
  for (const vertex of found) for (const neighbour of vertex.neighbours.concat(vertex.fold ?? [])) found.add(neighbour)
  return [...found].sort((a, b) => a.order - b.order)
}

/** Reserves a name and returns it. If the name is taken, a numeric suffix is added. */
function claim(name: string, taken: Set<string>): string {
  let free = name
  for (let n = 2; taken.has(free); n++) free = `${name}-${n}`
  taken.add(free)
  return free
}
