// Values that stay in the program between two steps, while the node has only references to them (rule S20).
import type { Codec } from "./columns.js"

const jsonCodecs = new WeakSet<object>()

/** Marks a JSON codec as one that preserves plain objects, arrays, strings and numbers. */
export function keepsPlainValues<T>(codec: Codec<T>): Codec<T> {
  jsonCodecs.add(codec)
  return codec
}

/** Reports whether values of this codec may be replaced by references. */
export const hasReferences = (codec: Codec<unknown>): boolean => jsonCodecs.has(codec)

/**
 * The size above which a value is encoded instead of stored as a reference. A value of this size stays within all size limits
 * when it is encoded, even at six bytes per character.
 */
const VALUE_BYTES = 256 << 10
/**
 * The maximum total size of the values that are stored for one round. Further values are encoded and sent, so that the node's
 * memory limits apply to those values.
 */
const ROUND_BYTES = 32 << 20
const [PART_BYTES, DEPTH] = [32, 32]
const ZERO = 0x30

/** The values of one attempt's current round. A reference is a NUL, which cannot start JSON, followed by a decimal index. */
export class References {
  #values: unknown[] = []
  #round = 0n
  #bytes = 0
  /** The bytes left for the current copy; negative if the copy has failed. */
  #room = 0

  /** Drops the values of earlier rounds. A sink's call belongs to no round. */
  enter(round: bigint): void {
    if (round === this.#round || round === 0n) return
    this.#values = []
    this.#round = round
    this.#bytes = 0
  }

  /** Keeps a copy of a value and returns a reference to the copy, or undefined if the value must be encoded. */
  keep(value: unknown): string | undefined {
    if (this.#bytes > ROUND_BYTES) return undefined
    const kept = this.#copy(value)
    if (this.#room < 0) return undefined
    this.#bytes += VALUE_BYTES - this.#room
    return `\0${this.#values.push(kept) - 1}`
  }

  /**
   * Returns a codec that also reads references. A window may send one reference several times, so with `again` each read returns
   * a new copy. Otherwise the reader gets the stored value itself.
   */
  reading<T>(codec: Codec<T>, again: boolean): Codec<T> {
    if (!hasReferences(codec)) return codec
    const decode = (data: Buffer, start: number, end: number) => {
      if (start === end || data[start] !== 0) return codec.decode(data, start, end)
      let index = 0
      for (let at = start + 1; at < end; at++) index = 10 * index + (data[at] as number) - ZERO
      const value = this.#values[index]
      if (value === undefined) throw new Error("the node has sent a reference to a value that the program no longer has")
      if (!again) this.#values[index] = undefined
      return (again ? this.#copy(value) : value) as T
    }
    return { ...codec, decode }
  }

  #copy(value: unknown): unknown {
    this.#room = VALUE_BYTES
    return this.#part(value, 0)
  }

  /** Returns the same result as encoding and then decoding, for small values whose encoding cannot fail. */
  #part(value: unknown, depth: number): unknown {
    this.#room -= typeof value === "string" ? PART_BYTES + value.length : PART_BYTES
    if (typeof value === "string" || typeof value === "boolean" || value === null) return value
    if (typeof value === "number" && Number.isFinite(value) && !Object.is(value, -0)) return value
    const prototype = typeof value === "object" && depth < DEPTH ? Object.getPrototypeOf(value) : undefined
    if (prototype === Array.prototype) {
      const [all, copy] = [value as unknown[], [] as unknown[]]
      for (let i = 0; i < all.length && this.#room >= 0; i++) copy.push(this.#part(all[i], depth + 1))
      return copy
    }
    if (prototype !== Object.prototype) return this.#refuse()
    const copy: Record<string, unknown> = {}
    for (const name of Object.keys(value as object)) {
      if (name === "__proto__" || this.#room < 0) return this.#refuse()
      this.#room -= name.length
      copy[name] = this.#part((value as typeof copy)[name], depth + 1)
    }
    return copy
  }

  #refuse(): undefined {
    this.#room = -1
  }
}
