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
