import type { Codec } from "./columns.js"
import { StateKind } from "./generated/simple.js"
import { after, type Edge, each, placed, Tap, Vertex } from "./graph.js"
import type { Context, Instance, Timer } from "./instance.js"
import type { OperatorOptions } from "./options.js"
import { type Declarations, isKeyed, type States, specs } from "./state.js"

/**
 * Processes a value, and may be async. Its result is emitted unless that is undefined; a generator emits any number of
 * values.
 */
export type ProcessFunction<K, T, D, R> = (value: T, states: States<D>, context: Context<K>) => R

// biome-ignore lint/suspicious/noConfusingVoidType: it is the type of a function without a return statement
type Nothing = undefined | void
/** The type of the values that a function emits if it returns `R`. */
export type Result<R> = R extends Generator<infer T> | AsyncGenerator<infer T> ? T : Exclude<Awaited<R>, Nothing>
/** The results that a function may return to emit values of type `T`. */
export type Gives<T> = T | Nothing | Promise<T | Nothing> | Generator<T> | AsyncGenerator<T>

/** The options and hooks of a process function, apart from its states. All these functions may be async. */
export interface ProcessOptions<K, D, R> extends OperatorOptions {
  /** Called for each due timer, with the state of the timer's key. Setting this option enables timers. */
  onTimer?: ProcessFunction<K, Timer, D, R>
  /** Lets a function without timers read the times of its context. */
  time?: boolean
  /** Called before the first record of each attempt of a subtask. Operator state is restored by then. */
  open?(states: States<D>, context: Context): unknown
  /** Called before operator state goes into a checkpoint. */
  snapshot?(states: States<D>, context: Context): unknown
  /** Called when the attempt has ended, for whatever reason. */
  close?(states: States<D>, context: Context): unknown
}

/** One input of a function: the codecs of the input's values and keys, and the function that is called for that input. */
export type Argument = { codec: Codec<unknown>; key?: Codec<unknown>; f: ProcessFunction<never, never, never, unknown> }

/** Creates the step for a process function. */
export function processStep<K, D extends Declarations, Out>(
  edges: Edge[],
  args: Argument[],
  states: D,
  options: ProcessOptions<K, D, unknown>,
  kind = "process",
): Tap<Out> {
  const [all, { onTimer, snapshot }] = [specs(states), options]
  const [timers, time] = [!!onTimer, !!(onTimer || options.time)]
  const spec = {
    states: all.filter(isKeyed),
    operatorStates: all.filter((s) => !isKeyed(s)),
    readsOnDemand: all.some((s) => s.kind === StateKind.LIST || s.kind === StateKind.MAP),
    timers,
    time,
    snapshots: !!snapshot,
    fansOut: true,
  }
  const step = { ...placed(options, kind), function: spec }
  const vertex = new Vertex(step, edges, all.length > 0 || timers || !!options.uid)
  const tap = new Tap<Out>(vertex)
  const putSides = (at: Instance) =>
    at.emitted.length ? each(at.emitted.splice(0), ([to, value]) => vertex.sides.get(to)?.put(value, at)) : undefined
  const call = (f: Argument["f"], value: unknown, at: Instance) =>
    after(tap.putResult(f(value as never, at.states as never, at as never), at), () => putSides(at))
  const record = (at: Instance) => {
    const { codec, f } = args[at.call.argument] as Argument
    return call(f, edges.length ? at.readOwn(codec) : at.cells.values.read(codec, at.row), at)
  }
  vertex.work = {
    record,
    timer: onTimer && ((timer, at) => call(onTimer, timer, at)),
    states,
    hooks: options,
    key: args[0]?.key,
    time,
  }
  return tap
}
