// Concurrent calls with a capacity, a timeout, retries and a cache (rule K18).
import { setTimeout as sleep } from "node:timers/promises"
import { refuse } from "./codecs.js"
import type { Codec } from "./columns.js"
import { copy } from "./copies.js"
import { type Edge, placed, Tap, Vertex } from "./graph.js"
import type { Instance } from "./instance.js"
import type { OperatorOptions } from "./options.js"

/** The function passed to `mapAsync`. `signal` aborts on timeout, or when the result is no longer needed. */
export type AsyncFunction<T, R> = (value: T, signal: AbortSignal) => PromiseLike<R>

/** The limits of `mapAsync`; times are in ms. */
export interface AsyncOptions extends OperatorOptions {
  /** The maximum number of concurrent calls per subtask; 100 by default. */
  capacity?: number
  /** The time limit for one value, including retries; one minute by default. Keep it below the checkpoint timeout. */
  timeout?: number
  /** The number of times a failed call is retried; 0 by default. */
  retries?: number
  /** Selects the errors that are retried; all by default. */
  retryIf?(error: unknown): boolean
  /** The delay before the first retry; 100 by default. It doubles with each retry. */
  backoff?: number
}

/** The longest timer delay that Node.js supports. */
const LONGEST = 2 ** 31 - 1

function checkRange(options: Record<string, number>, least: number, most = LONGEST): void {
  for (const [name, n] of Object.entries(options)) {
    if (!Number.isInteger(n) || n < least || n > most) refuse(n, `a whole number from ${least} to ${most}, as ${name} must be`)
  }
}

type Attempts<T, R> = (read: () => T, control: AbortController) => Promise<R>

/**
 * Wraps a function with the timeout and retries. Each attempt decodes the value again, since an earlier attempt may have modified
 * the value.
 */
function limited<T, R>(f: AsyncFunction<T, R>, options: AsyncOptions): Attempts<T, R> {
  const { timeout = 60_000, retries = 0, backoff = 100, retryIf = () => true } = options
  checkRange({ timeout }, 1)
  checkRange({ retries, backoff }, 0)
  return async (read, control) => {
    const { signal } = control
    let last = ""
    const expire = () =>
      control.abort(new DOMException(`the call has exceeded its timeout of ${timeout} ms${last}`, "TimeoutError"))
    const timer = setTimeout(expire, timeout)
    const aborted = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))
    const tries = async () => {
      for (let n = 0; ; n++) {
        try {
          return await f(read(), signal)
        } catch (error) {
          if (n === retries || signal.aborted || !retryIf(error)) throw error
          last = `; an earlier try failed with ${error}`
        }
        await sleep(Math.min(backoff * 2 ** n, timeout), undefined, { signal })
      }
    }
    return Promise.race([aborted, tries()]).finally(() => clearTimeout(timer))
  }
}

/**
 * Returns the result for each record of a call. The first failure aborts the other calls, and the record that failed becomes the
 * current record.
 */
async function callAll<T, R>(at: Instance, codec: Codec<T>, call: Attempts<T, R>, capacity: number): Promise<R[]> {
  const [results, running, { count }] = [[] as R[], new Set<AbortController>(), at.records]
  let next = 0
  const stop = () => {
    next = count
    for (const control of running) control.abort()
  }
  const work = async () => {
    while (next < count) {
      const [row, control] = [next++, new AbortController()]
      running.add(control)
      results[row] = await call(() => at.cells.values.read(codec, row), control).catch((error) => Promise.reject({ row, error }))
      running.delete(control)
    }
  }
  at.signal.addEventListener("abort", stop)
  try {
    await Promise.all(Array.from({ length: Math.min(capacity, count) }, work))
    return results
  } catch (failure) {
    const { row, error } = failure as { row: number; error: unknown }
    stop()
    at.row = row
    throw error
  } finally {
    at.signal.removeEventListener("abort", stop)
  }
}

/** Creates the step for `mapAsync`. */
export function asyncStep<T, R>(edges: Edge[], codec: Codec<T>, f: AsyncFunction<T, R>, options: AsyncOptions): Tap<R> {
  const [{ capacity = 100 }, call] = [options, limited(f, options)]
  checkRange({ capacity }, 1)
  const tap = new Tap<R>(new Vertex({ ...placed(options, "async"), function: { capacity } }, edges, !!options.uid))
  tap.vertex.work = {
    async batch(at) {
      for (const [row, result] of (await callAll(at, codec, call, capacity)).entries()) {
        at.row = row
        await tap.put(result, at)
      }
    },
  }
  return tap
}

/**
 * Caches the results of `load` for the `size` most recently used keys (10,000 by default). Each result expires `ttl` ms after it
 * was requested. Concurrent calls for a key share one request, and each call gets a copy of the result. A request is forgotten if
 * it fails, or if the signal of a waiting caller aborts. The cache belongs to the process, and is not state.
 */
export function cached<K extends string | number | bigint | boolean, V>(
  load: (key: K) => PromiseLike<V>,
  { ttl, size = 10_000 }: { ttl: number; size?: number },
): (key: K, signal?: AbortSignal) => Promise<V> {
  checkRange({ ttl, size }, 1, Number.MAX_SAFE_INTEGER)
  const entries = new Map<K, { result: Promise<V>; expires: number }>() // ordered from least to most recently used
  return async (key, signal) => {
    const [found, now] = [entries.get(key), performance.now()]
    const entry = found && found.expires > now ? found : { result: Promise.resolve(load(key)), expires: now + ttl }
    entries.delete(key)
    entries.set(key, entry)
    if (entries.size > size) entries.delete(entries.keys().next().value as K)
    const forget = () => entries.get(key) === entry && entries.delete(key)
    signal?.addEventListener("abort", forget)
    try {
      return copy(await entry.result)
    } catch (error) {
      forget()
      throw error
    } finally {
      signal?.removeEventListener("abort", forget)
    }
  }
}
