import { inspect } from "node:util"
import { isPlain, refuse } from "./codecs.js"
import type { Codec, Encoded } from "./columns.js"
import { hidesContent } from "./copies.js"

const MOST_SHAPES = 1024
const WHOLE = { depth: Infinity, maxArrayLength: Infinity, maxStringLength: Infinity, breakLength: Infinity }

/** Returns an equal key in which fields, the entries of maps and the elements of sets are sorted, and -0 is 0. */
function sorted(part: unknown): unknown {
  if (typeof part !== "object" || part === null) return part === 0 ? 0 : part
  const prototype = Object.getPrototypeOf(part)
  if (prototype === Array.prototype) return (part as unknown[]).map(sorted)
  if (prototype === Set.prototype) return new Set(inOrder(part as Set<unknown>))
  if (prototype === Map.prototype) return new Map(inOrder(part as Map<unknown, unknown>) as [unknown, unknown][])
  if (hidesContent(prototype)) return part
  const fields = Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))
  const copy = Object.fromEntries(fields.map(([name, field]) => [name, sorted(field)]))
  return isPlain(part) ? copy : Object.setPrototypeOf(copy, prototype)
}

function inOrder(parts: Iterable<unknown>): unknown[] {
  const printed = Array.from(parts, sorted).map((part) => ({ part, text: inspect(part, WHOLE) }))
  return printed.sort((a, b) => (a.text < b.text ? -1 : 1)).map(({ part }) => part)
}

/** Encodes a key. With `sorts`, equal keys have the same bytes whatever the order of their fields (rule S35). */
export function encodeKey<K>(type: Codec<K>, key: K, sorts: boolean): Encoded {
  return (type.encodeKey ?? type.encode).call(type, sorts && type.type === "json" ? (sorted(key) as K) : key)
}

/**
 * Creates the encoder for a stream's keys. Keys are compared by their bytes. So if the job does not sort their fields, the
 * encoder refuses a key whose fields come in another order than before.
 */
export function keyEncoder<K>(type: Codec<K>): (key: K, sorts: boolean) => Encoded {
  const orders = new Map<string, string>()
  function checkOrder(part: unknown, path: string): void {
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) return
    for (const [name, field] of Object.entries(part)) checkOrder(field, `${path}.${name}`)
    if (Array.isArray(part)) return
    const names = Object.keys(part)
    const [order, shape] = [names.join(", "), `${path} ${names.sort()}`]
    if (!orders.has(shape) && orders.size < MOST_SHAPES) orders.set(shape, order)
    if ((orders.get(shape) ?? order) === order) return
    throw new TypeError(
      `a key lists its fields as ${order}, but an earlier one as ${orders.get(shape)}. This job has stored its keys unsorted, ` +
        "so the two would not share their state: build the key with one order in keyBy",
    )
  }
  const hasOwnOrder = type.type === "json" && !("columns" in type)
  return (key, sorts) => {
    const encoded = encodeKey(type, Number.isNaN(key) ? refuse(key, "a key") : key === 0 ? (0 as K) : key, sorts) // -0 is 0
    if (hasOwnOrder && !sorts) checkOrder(key, "")
    return encoded
  }
}

/** Returns the type of keys as the nodes know it. JSON counts as text. */
export const keyTypeOf = (codec?: { type: string }) => (codec?.type === "json" ? "string" : codec?.type)

/** The bytes that stand for a key that matches nothing in a join (docs/internals/protocol.md, 16.14). */
export const NULL_KEY: Buffer = Buffer.from("ff6e756c6cfff87f", "hex")

/** Reports whether no part of a key is null. `visit` gets each part that has no parts itself, with its path. */
function isComplete(key: unknown, path: string, visit: (part: unknown, path: string) => void): boolean {
  if (typeof key !== "object" || key === null || ArrayBuffer.isView(key)) {
    visit(key, path)
    return key != null
  }
  const parts = key instanceof Map || key instanceof Set ? [...key.values()].entries() : Object.entries(key)
  for (const [name, part] of parts) if (!isComplete(part, `${path}.${name}`, visit)) return false
  return true
}

/**
 * Creates the check of a join's keys, which reports whether a key can have partners. As in SQL, a key that is null or has a null
 * part cannot. The check refuses keys that mix numbers and bigints, whose bytes differ even if they are equal.
 */
export function joinKeyCheck(): (key: unknown, type: Codec<unknown>) => boolean {
  const types = new Map<string, string>()
  function compare(part: unknown, path: string): void {
    if (!Number.isSafeInteger(typeof part === "bigint" ? Number(part) : part)) return
    if (!types.has(path) && types.size < MOST_SHAPES) types.set(path, typeof part)
    if ((types.get(path) ?? typeof part) === typeof part) return
    throw new TypeError("the keys of a join mix numbers and bigints, which would not match if equal: use one type in keyBy")
  }
  return (key, type) => {
    if (type.type !== "json" && typeof key !== "object") return key !== undefined
    return isComplete(key, "", "convert" in type ? () => {} : compare) // a row type gives each field one type
  }
}
