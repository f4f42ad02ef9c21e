import { refuse } from "./codecs.js"
import type { Codec, Encoded } from "./columns.js"
import { warnOnce } from "./copies.js"

const MOST_SHAPES = 1024

/**
 * Creates the encoder for a stream's keys. Keys are compared by their bytes, so the encoder warns about objects whose field order
 * varies.
 */
export function keyEncoder<K>(type: Codec<K>): (key: K) => Encoded {
  const orders = new Map<string, string>()
  function watch(part: unknown): void {
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) return
    Object.values(part).forEach(watch)
    if (Array.isArray(part) || orders.size >= MOST_SHAPES) return
    const names = Object.keys(part)
    const [order, shape] = [names.join(", "), names.sort().join(", ")]
    if (!orders.has(shape)) orders.set(shape, order)
    if (orders.get(shape) === order) return
    warnOnce(`keys with the fields ${shape} list them in different orders, and so count as different keys. Use one order`)
  }
  return (key) => {
    const encoded = (type.encodeKey ?? type.encode).call(
      type,
      Number.isNaN(key) ? refuse(key, "a key") : key === 0 ? (0 as K) : key,
    ) // -0 is 0
    if (type.type === "json") watch(key)
    return encoded
  }
}

/** Returns the type of keys as the nodes know it. JSON counts as text. */
export const keyTypeOf = (codec?: { type: string }) => (codec?.type === "json" ? "string" : codec?.type)

/** The bytes that stand for a key that matches nothing in a join (docs/internals/protocol.md, 16.14). */
export const NULL_KEY: Buffer = Buffer.from("ff6e756c6cfff87f", "hex")

/** Returns the parts of a key that have no parts themselves. */
function leaves(key: unknown): unknown[] {
  if (typeof key !== "object" || key === null || ArrayBuffer.isView(key)) return [key]
  return (key instanceof Map || key instanceof Set ? [...key.values()] : Object.values(key)).flatMap(leaves)
}

/**
 * Creates the check of a join's keys, which reports whether a key can have partners. As in SQL, a key that is null or has a null
 * part cannot. The check warns about keys that mix numbers and bigints, whose bytes differ even if they are equal.
 */
export function joinKeyCheck(): (key: unknown, type: string) => boolean {
  let first: string[] | undefined
  return (key, type) => {
    if (type !== "json" && typeof key !== "object") return key !== undefined
    const parts = leaves(key)
    if (parts.some((part) => part == null)) return false
    first ??= parts.map((part) => typeof part)
    const mixes = (part: unknown, i: number) =>
      typeof part === "number" ? first?.[i] === "bigint" : typeof part === "bigint" && first?.[i] === "number"
    if (parts.some(mixes)) warnOnce("the keys of a join mix numbers and bigints, which may not match if equal. Use one type")
    return true
  }
}
