// The calls for a window that keeps one accumulator (rule S21).
import { Cells, type Codec, decode, toBuffer } from "./columns.js"
import { Operation } from "./generated/simple.js"
import type { Instance, Work } from "./instance.js"
import { hasReferences } from "./references.js"
import type { Aggregate } from "./state.js"
import type { Windows } from "./windows.js"

/**
 * The maximum number of overlapping windows for which each window keeps its own accumulator. If a value belongs to more windows
 * than this, the windows store their values instead.
 */
const MOST_ACCUMULATORS = 100
/**
 * The size above which a window stores its values instead of an accumulator. The node rewrites a key's accumulators with each
 * batch, so large accumulators cost more than values.
 */
const ACCUMULATOR_BYTES = 256 << 10
const FAILED = Symbol("a value could not be added")

/** Reports whether each of these windows can keep an accumulator that never needs merging. */
export function canAccumulate(windows: Windows): boolean {
  if ("gap" in windows || "calendar" in windows) return false
  const size = "count" in windows ? windows.count : windows.size
  const slide = windows.slide || size
  return slide <= size && size <= MOST_ACCUMULATORS * slide
}

/** Creates the work for a window that aggregates values into accumulators. Values and accumulators each have their own codec. */
export function accumulating<T, A>(f: Aggregate<T, A, unknown>, values: Codec<T>, codec: Codec<A>): Work {
  function add(at: Instance): void {
    const [stored, valueCodec] = [new Cells(at.call.states[0]), at.references.reading(values, true)]
    const sums = new Map<number, A | typeof FAILED>()
    for (const [row, first] of at.call.keyIndexes.entries()) {
      for (let key = first; key < first + (at.call.keySpans[row] ?? 0); key++) {
        const sum = sums.get(key)
        if (sum === FAILED) continue
        try {
          const before = sums.has(key) ? (sum as A) : stored.bytes(key) ? stored.read(codec, key) : f.create()
          sums.set(key, f.add(before, at.cells.values.read(valueCodec, row)))
        } catch {
          sums.set(key, FAILED) // the node stores the values instead, and the error recurs when it computes the window's result
        }
      }
    }
    for (const [key, sum] of sums) at.reply.change(0, { key, operation: Operation.SET, value: encoded(sum) })
  }

  function encoded(sum: A | typeof FAILED): Buffer | null {
    try {
      const bytes = sum === FAILED ? null : toBuffer(codec.encode(sum))
      return bytes && bytes.length <= ACCUMULATOR_BYTES ? bytes : null
    } catch {
      return null
    }
  }

  /**
   * Handles a record of a call without keys. Such a call asks for each value in its stored encoding, so references are resolved.
   */
  function record({ call, cells, references, reply, row }: Instance): undefined {
    if (call.keys) return
    const bytes = cells.values.bytes(row)
    const isReference = hasReferences(values) && bytes?.[0] === 0
    reply.put(0, { cause: row, value: isReference ? values.encode(decode(references.reading(values, true), bytes)) : bytes })
  }

  return { record, batch: (at) => at.call.keys && add(at) }
}
