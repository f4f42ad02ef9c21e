import { duration, refuse } from "./codecs.js"
import { Cells, type Codec, decode, pairs, toBuffer, unpack } from "./columns.js"
import { type Column, type Found, StateKind as Kind, Operation, State } from "./generated/simple.js"
import { keeping } from "./kept.js"
import { encodeKey } from "./keys.js"
import { type Change, checkSize, STATE_BYTES } from "./reply.js"
import { schemaOfMap, schemaText } from "./schemas.js"

/** A single value. `get` returns a copy, so a change takes effect only when it is passed to `set`. */
export interface ValueState<T> {
  get(): T | undefined
  set(value: T): void
  clear(): void
}

/** The result of folding all values that were added. */
export interface FoldingState<In, Out> {
  get(): Out | undefined
  add(value: In): void
  clear(): void
}

/** Elements in the order in which they were added. */
export interface ListState<T> {
  get(): T[]
  set(values: Iterable<T>): void
  add(value: T): void
  size(): number
  clear(): void
}

/** Entries, ordered by the bytes of their keys. */
export interface MapState<K, V> {
  get(key: K): V | undefined
  has(key: K): boolean
  set(key: K, value: V): void
  delete(key: K): void
  entries(): [K, V][]
  size(): number
  clear(): void
}

/** Folds values into an accumulator, in a state or in a window. */
export interface Aggregate<In, Accumulator, Out> {
  create(): Accumulator
  add(accumulator: Accumulator, value: In): Accumulator
  result(accumulator: Accumulator): Out
  /** Merges two accumulators. Without this method, sliding windows and sessions keep every value until they close. */
  merge?(earlier: Accumulator, later: Accumulator): Accumulator
}

/** The options that every keyed state accepts. */
export interface StateOptions<T> {
  /** A value, element or entry expires `ms` after it was last written or, with `refreshOnRead`, last written or read. */
  ttl?: { ms: number; refreshOnRead?: boolean; returnExpired?: boolean }
  /** The version of the type, starting at 0. */
  version?: number
  /** For each older version, the codec that reads values of that version as the current type; see {@link converted}. */
  migrate?: Record<number, Pick<Codec<T>, "type" | "decode">>
}

/**
 * Declares a state, which is named after the property that holds the declaration. The function receives an `S` under that name.
 */
export interface Declaration<S> {
  readonly spec: State
  open(table: Table): S
  /** How a query decodes a value, an element or an entry. Programs do not use this field. */
  readonly stored?: { read(data: Buffer): unknown; mapKeys?: Codec<unknown> }
}
/** The state declarations of a function, keyed by name. */
export type Declarations = Record<string, Declaration<unknown>>
/** The states that a function gets for its declarations. */
export type States<D> = { [Name in keyof D]: D[Name] extends Declaration<infer S> ? S : never }

export const isKeyed = (spec: State) => spec.kind < Kind.OPERATOR_LIST
export const specs = (states: Declarations) => Object.entries(states).map(([name, { spec }]) => ({ ...spec, name }))

/**
 * One state of one instance: the state's content for the keys of a call, and the changes to that content. Operator state has only
 * the key 0.
 */
export class Table {
  changes: Change[][] = []
  /** The content of an operator state, for a checkpoint. */
  snapshot = (): Buffer[] => []
  /**
   * The keys whose list or map was omitted from the call, and the function that fetches such a list or map from the node (rule
   * S22).
   */
  leftOut = new Set<number>()
  ask?: (key: number, mapKey?: Buffer) => Found | undefined
  /** For operator state, collects the functions that revert the changes of the current call (rule S12). */
  reverts?: (() => void)[]
  #given = new Cells()
  #contents: unknown[] = []

  constructor(
    readonly spec: State,
    private readonly key: () => number,
  ) {}

  load(given?: Column): void {
    this.#given = new Cells(given)
    this.#contents = []
    this.changes = []
  }

  content<C>(parse: (given: Buffer | null) => C): C {
    const key = this.key()
    if (this.#contents[key] === undefined) this.#contents[key] = parse(this.#given.bytes(key))
    return this.#contents[key] as C
  }

  isLeftOut(): boolean {
    return this.leftOut.has(this.key())
  }

  /** Fetches the current key's list or map, or one entry, from the node. The result shows the state at the start of the call. */
  read(mapKey?: Buffer): { value: Buffer | null; whole: boolean } {
    const found = this.ask?.(this.key(), mapKey)
    if (!found || found.error) throw new Error(found?.error ?? `the state ${this.spec.name} cannot be read without a node`)
    return { value: found.value ? toBuffer(found.value) : null, whole: found.whole }
  }

  /** Replaces the content with a value, or with an empty list or map. Earlier changes need not be sent. */
  replace(content: unknown, value: Buffer | null): void {
    const key = this.key()
    const before = this.#contents[key]
    this.reverts?.push(() => this.#contents.fill(before))
    this.#contents[key] = content
    this.changes[key] = [{ key, operation: Operation.SET, value }]
  }

  log(operation: Operation, value: Buffer | null, mapKey?: Buffer): void {
    if (!isKeyed(this.spec)) return
    const key = this.key()
    this.changes[key] ??= []
    this.changes[key].push({ key, operation, value, mapKey })
  }
}

/** Reads values of an older version of a state: `migrate: { 0: converted(integer, (cents) => cents / 100) }`. */
export function converted<Old, T>(codec: Codec<Old>, convert: (old: Old) => T): Pick<Codec<T>, "type" | "decode"> {
  return { type: codec.type, decode: (data, start, end) => convert(codec.decode(data, start, end)) }
}

type Opener<T, S> = (table: Table, write: (value: T) => Buffer, read: (data: Buffer) => T) => S

function declare<T, S>(kind: Kind, codec: Codec<T>, options: StateOptions<T>, open: Opener<T, S>, mapKeys?: Codec<unknown>) {
  const mapKeyType = mapKeys?.type
  const { ttl, version = 0, migrate = {} } = options
  const migrates = Object.fromEntries(Object.entries(migrate).map(([older, { type }]) => [older, type]))
  const spec = State.fromPartial({ kind, type: codec.type, mapKeyType, typeVersion: version, migrates, ttlMs: duration(ttl?.ms) })
  spec.schema = schemaText(mapKeys ? schemaOfMap(mapKeys, codec) : codec.schema)
  Object.assign(spec, { ttlRefreshOnRead: !!ttl?.refreshOnRead, ttlReturnExpired: !!ttl?.returnExpired })
  // Each value begins with its version if, and only if, the state has migrations.
  const prefix = Object.keys(migrates).length ? Buffer.alloc(4) : undefined
  prefix?.writeUInt32LE(version)
  const kept = keeping(codec)
  const write = (value: T) => {
    const data = toBuffer(kept.encode(value))
    checkSize(data.length, STATE_BYTES)
    return prefix ? Buffer.concat([prefix, data]) : data
  }
  const read = (data: Buffer) => {
    if (!prefix) return decode(codec, data)
    const found = data.readUInt32LE(0)
    return (found === version ? codec : (migrate[found] ?? refuse(found, "a version in migrate"))).decode(data, 4, data.length)
  }
  return { spec, open: (table: Table) => open(table, write, read), stored: { read, mapKeys } }
}

const asGiven = (given: Buffer | null) => given

const openValue = <T>(...[table, write, read]: Parameters<Opener<T, unknown>>): ValueState<T> => ({
  get() {
    const data = table.content(asGiven)
    if (data && table.spec.ttlRefreshOnRead) table.replace(data, data)
    return data ? read(data) : undefined
  },
  set(value) {
    const data = write(value)
    table.replace(data, data)
  },
  clear: () => table.replace(null, null),
})

function openList<T>(...[table, write, read]: Parameters<Opener<T, unknown>>): ListState<T> {
  // Until a list has been fetched, it holds only the added elements.
  const known = () => table.content((given) => ({ all: unpack<Buffer>(given), whole: !table.isLeftOut() }))
  const elements = () => {
    const list = known()
    if (!list.whole) Object.assign(list, { all: unpack<Buffer>(table.read().value).concat(list.all), whole: true })
    return list.all
  }
  const add = (data: Buffer) => {
    const { all } = known()
    all.push(data)
    table.reverts?.push(() => all.pop())
    table.log(Operation.ADD, data)
  }
  const replace = (all: Buffer[]) => {
    table.replace({ all: [], whole: true }, null)
    all.forEach(add)
  }
  table.snapshot = elements
  return {
    get() {
      if (table.spec.ttlRefreshOnRead) replace(elements())
      return elements().map(read)
    },
    set: (values) => replace(Array.from(values, write)),
    add: (value) => add(write(value)),
    size: () => elements().length,
    clear: () => replace([]),
  }
}

/** Keys are held as Latin-1, which has a character for each byte and sorts as bytes do. */
const parseMap = (given: Buffer | null) => new Map(pairs(unpack(given)).map(([key, data]) => [key.toString("latin1"), data]))

function openMap<K, V>(keys: Codec<K>, ...[table, write, read]: Parameters<Opener<V, unknown>>): MapState<K, V> {
  // Until a map has been fetched whole, it holds only the entries that were read or written. `missing` holds the keys known to be
  // absent.
  const fresh = (all: Map<string, Buffer>, whole: boolean) => ({ all, whole, missing: new Set<string>() })
  const known = () => table.content((given) => fresh(parseMap(given), !table.isLeftOut()))
  const complete = (stored: Buffer | null) => {
    const map = known()
    for (const [name, data] of parseMap(stored)) if (!map.all.has(name) && !map.missing.has(name)) map.all.set(name, data)
    map.whole = true
  }
  const entries = () => {
    if (!known().whole) complete(table.read().value)
    return known().all
  }
  const note = (name: string, data: Buffer | null) => {
    const { all, whole, missing } = known()
    if (data) all.set(name, data)
    else all.delete(name)
    if (!data && !whole) missing.add(name)
  }
  const entry = (name: string) => {
    const { all, whole, missing } = known()
    if (!whole && !all.has(name) && !missing.has(name)) {
      const found = table.read(bytesOf(name))
      if (found.whole) complete(found.value)
      else note(name, found.value)
    }
    return all.get(name)
  }
  const bytesOf = (name: string) => Buffer.from(name, "latin1")
  const nameOf = (key: K) => {
    const name = toBuffer(encodeKey(keys, key, true)).toString("latin1")
    if (keys.type !== "json") return name
    const unsorted = toBuffer(encodeKey(keys, key, false)).toString("latin1") // as release 0.6.0 stored it
    return unsorted !== name && entry(unsorted) ? unsorted : name
  }
  const sorted = () => [...entries()].sort(([a], [b]) => (a < b ? -1 : 1))
  const put = (name: string, data: Buffer | null) => {
    if (table.reverts) {
      const before = entry(name) ?? null
      table.reverts.push(() => note(name, before))
    }
    note(name, data)
    table.log(Operation.PUT, data, bytesOf(name))
  }
  const get = (name: string) => {
    const data = entry(name)
    if (data && table.spec.ttlRefreshOnRead) put(name, data)
    return data && read(data)
  }
  table.snapshot = () => sorted().flatMap(([name, data]) => [bytesOf(name), data])
  return {
    get: (key) => get(nameOf(key)),
    has: (key) => entry(nameOf(key)) !== undefined,
    set: (key, value) => put(nameOf(key), write(value)),
    delete: (key) => put(nameOf(key), null),
    entries: () => sorted().map(([name]) => [decode(keys, bytesOf(name)), get(name) as V]),
    size: () => entries().size,
    clear: () => table.replace(fresh(new Map(), true), null),
  }
}

function folding<In, A, Out>(
  kind: Kind,
  codec: Codec<A>,
  options: StateOptions<A>,
  add: (held: A | undefined, value: In) => A,
  result: (held: A) => Out,
): Declaration<FoldingState<In, Out>> {
  const declared = declare(kind, codec, options, (...access): FoldingState<In, Out> => {
    const state = openValue(...access)
    const get = (held = state.get()) => (held === undefined ? undefined : result(held))
    return { get: () => get(), add: (value) => state.set(add(state.get(), value)), clear: state.clear }
  })
  return { ...declared, stored: { read: (data) => result(declared.stored.read(data)) } }
}

/** A value for each key. */
export const value = <T>(codec: Codec<T>, options: StateOptions<T> = {}): Declaration<ValueState<T>> =>
  declare(Kind.VALUE, codec, options, openValue<T>)

/** A list for each key. A large list is fetched only when it is read. */
export const list = <T>(codec: Codec<T>, options: StateOptions<T> = {}): Declaration<ListState<T>> =>
  declare(Kind.LIST, codec, options, openList<T>)

/** A map for each key. For a large map, `get` and `has` fetch single entries. */
export const map = <K, V>(keys: Codec<K>, values: Codec<V>, options: StateOptions<V> = {}): Declaration<MapState<K, V>> =>
  declare(Kind.MAP, values, options, (...access) => openMap(keys, ...access), keys)

/** One value for each key, which combines all added values using `reduce`. */
export const reducing = <T>(codec: Codec<T>, reduce: (a: T, b: T) => T, options: StateOptions<T> = {}) =>
  folding(
    Kind.REDUCING,
    codec,
    options,
    (held, value: T) => (held === undefined ? value : reduce(held, value)),
    (held) => held,
  )

/** One accumulator for each key, stored with the codec. */
export const aggregating = <In, A, Out>(codec: Codec<A>, f: Aggregate<In, A, Out>, options: StateOptions<A> = {}) =>
  folding(
    Kind.AGGREGATING,
    codec,
    options,
    (held = f.create(), value: In) => f.add(held, value),
    (held) => f.result(held),
  )

/**
 * A list for each subtask. When the parallelism changes, the elements are redistributed. With `union`, each subtask restores the
 * elements of all subtasks.
 */
export const operatorList = <T>(codec: Codec<T>, { union = false } = {}): Declaration<ListState<T>> =>
  declare(union ? Kind.UNION_LIST : Kind.OPERATOR_LIST, codec, {}, openList<T>)

/** A map that is the same in all subtasks, as long as only the function of a broadcast stream changes it. */
export const broadcastMap = <K, V>(keys: Codec<K>, values: Codec<V>): Declaration<MapState<K, V>> =>
  declare(Kind.BROADCAST, values, {}, (...access) => openMap(keys, ...access), keys)
