import { inspect } from "node:util"
import type { Codec } from "./columns.js"
import { hidesContent } from "./copies.js"
import { readInstant, writeInstant } from "./instants.js"
import { keepsPlainValues } from "./references.js"

export function refuse(value: unknown, expected: string): never {
  throw new TypeError(`${inspect(value, { depth: 0, maxStringLength: 60, breakLength: Infinity })} is not ${expected}`)
}

function fixed<T>(type: string, size: number, write: (to: Buffer, value: T) => void, read: (data: Buffer, at: number) => T) {
  return {
    type,
    encode(value: T) {
      const data = Buffer.allocUnsafe(size)
      write(data, value)
      return data
    },
    decode: (data: Buffer, start: number, end: number) =>
      end - start === size ? read(data, start) : refuse(data.subarray(start, end), `of the type ${type}`),
  }
}

/** Text, as UTF-8. Unpaired surrogates are rejected. */
export const string: Codec<string> = {
  type: "string",
  encode: (value) => (typeof value === "string" && value.isWellFormed() ? value : refuse(value, "a well-formed string")),
  decode: (data, start, end) => data.toString("utf8", start, end),
}

/** Raw bytes. They are decoded as a Buffer. */
export const bytes: Codec<Uint8Array> = {
  type: "bytes",
  encode: (value) => (value instanceof Uint8Array ? Buffer.from(value) : refuse(value, "a Uint8Array")),
  decode: (data, start, end) => Buffer.from(data.subarray(start, end)),
}

export const SAFE = "a safe integer: int64 has bigints, and float64 has fractions"

/**
 * An int64 as a `number`. Values that a number cannot hold exactly are rejected on both write and read; see {@link int64}.
 */
export const integer: Codec<number> = fixed(
  "int64",
  8,
  (to, value: number) => {
    if (!Number.isSafeInteger(value)) refuse(value, SAFE)
    to.writeInt32LE(Math.floor(value / 2 ** 32), to.writeUInt32LE(value >>> 0))
  },
  (data, at) => {
    const value = data.readInt32LE(at + 4) * 2 ** 32 + data.readUInt32LE(at)
    return Number.isSafeInteger(value) ? value : refuse(data.readBigInt64LE(at), SAFE)
  },
)

/** An int64 as a `bigint`. It has the same encoding as {@link integer}, so a state can switch between the two. */
export const int64: Codec<bigint> = fixed(
  "int64",
  8,
  (to, value: bigint) => to.writeBigInt64LE(typeof value === "bigint" ? value : refuse(value, "a bigint")),
  (data, at) => data.readBigInt64LE(at),
)

/** Any `number`. */
export const float64: Codec<number> = fixed(
  "float64",
  8,
  (to, value: number) => to.writeDoubleLE(typeof value === "number" ? value : refuse(value, "a number")),
  (data, at) => data.readDoubleLE(at),
)

/** `true` or `false`. */
export const boolean: Codec<boolean> = fixed(
  "bool",
  1,
  (to, value: boolean) => to.writeUInt8(typeof value === "boolean" ? Number(value) : refuse(value, "a boolean")),
  (data, at) => data[at] !== 0,
)

export const isPlain = (value: unknown): value is object =>
  typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value))
const isScalar = (value: unknown) => value === null || ["string", "boolean"].includes(typeof value) || Number.isFinite(value)

/** Adds the field's name to an error caused by the field's content. */
export function inField<R>(name: string, content: unknown, f: (value: unknown, parsed?: boolean) => R, parsed?: boolean): R {
  try {
    return f(content, parsed)
  } catch (error) {
    if (error instanceof TypeError) error.message = `in the field ${name}: ${error.message}`
    throw error
  }
}

export const mapValues = (object: object, f: (value: unknown) => unknown) =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, inField(name, value, f)]))

function checkArray(value: unknown[]): void {
  if (value.constructor !== Array)
    throw new TypeError(`a ${value.constructor.name} would arrive as a plain Array: keep the array in a field instead`)
}

/** Throws unless a value is plain JSON. `isAllowed` may let other values pass. */
export function checkJson(value: unknown, isAllowed?: (value: unknown) => boolean): void {
  if (Array.isArray(value)) {
    checkArray(value)
    for (const element of value) checkJson(element, isAllowed)
  } else if (isPlain(value)) {
    for (const [name, field] of Object.entries(value)) inField(name, field ?? null, (inner) => checkJson(inner, isAllowed))
  } else if (!isScalar(value) && !isAllowed?.(value)) {
    refuse(value, "plain JSON: structured() keeps dates, bigints, maps, sets and classes")
  }
}

const plainJsonCodecs = new WeakSet<object>()

/** Reports whether {@link json} has made a codec. */
export const isPlainJson = (codec: object): boolean => plainJsonCodecs.has(codec)

/**
 * Plain JSON, readable from every language. Dates, maps, NaN and the like are rejected. `T` is not checked at run time, so prefer
 * a row type for a source. As the format of a source, this codec reads an integer beyond 2^53 as a bigint.
 */
export function json<T>(): Codec<T> {
  const encode = (value: T) => {
    checkJson(value)
    return JSON.stringify(value)
  }
  const codec: Codec<T> = { type: "json", encode, decode: (data, start, end) => JSON.parse(data.toString("utf8", start, end)) }
  plainJsonCodecs.add(codec)
  return keepsPlainValues(codec)
}

/**
 * Values that JSON cannot represent are written as `{"$NAME": content}`. A Form recognizes, writes and reads one kind of such
 * value.
 */
type Form = [is: (value: unknown) => boolean, write: (value: never) => unknown, read: (content: never) => unknown]
const of = (type: { prototype: unknown }) => (value: unknown) => value != null && Object.getPrototypeOf(value) === type.prototype
const base64 = (value: Uint8Array) => Buffer.from(value).toString("base64")
const tagOf = (value: object, keys = Object.keys(value)) => (keys.length === 1 && keys[0]?.startsWith("$") ? keys[0] : undefined)
const FORMS: Record<string, Form> = {
  $undefined: [(value) => value === undefined, () => null, () => undefined],
  $number: [(value) => typeof value === "number", (value) => inspect(value, { colors: false }), Number],
  $bigint: [(value) => typeof value === "bigint", String, BigInt],
  $Date: [of(Date), writeInstant, readInstant],
  $Map: [of(Map), (map: Map<unknown, unknown>) => [...map], (entries) => new Map(entries)],
  $Set: [of(Set), (set: Set<unknown>) => [...set], (elements) => new Set(elements)],
  $Buffer: [of(Buffer), base64, (text: string) => Buffer.from(text, "base64")],
  $Uint8Array: [of(Uint8Array), base64, (text: string) => new Uint8Array(Buffer.from(text, "base64"))],
  $object: [isPlain, Object.entries, Object.fromEntries], // an object that looks like a form
  $dictionary: [() => false, () => null, (fields) => Object.setPrototypeOf(fields, null)], // no prototype: see flatten
}

/**
 * JSON that also preserves undefined, every number, bigints, dates, maps, sets, bytes, and instances of the given classes (as the
 * class name and the public fields). Anything else is rejected. This is the default codec of streams.
 */
export function structured<T>(...classes: { name: string; prototype: object }[]): Codec<T> {
  const forms = new Map(Object.entries(FORMS))
  for (const type of classes) {
    const read = (fields: [string, unknown][]) => Object.setPrototypeOf(Object.fromEntries(fields), type.prototype)
    const write = (value: object) => {
      if (hidesContent(type.prototype)) {
        throw new TypeError(
          `a ${type.name} would lose its private content: make its fields public, or give it a codec of your own`,
        )
      }
      return Object.entries(value)
    }
    forms.set(`$class ${type.name}`, [of(type), write, read])
  }
  const flattener = (keepsDictionaries: boolean) =>
    function flatten(value: unknown): unknown {
      if (isScalar(value) && !Object.is(value, -0)) return value
      if (Array.isArray(value)) {
        checkArray(value)
        return Array.from(value, flatten)
      }
      if (isPlain(value)) {
        if (keepsDictionaries && !Object.getPrototypeOf(value)) return { $dictionary: flatten({ ...value }) }
        if (!tagOf(value)) return mapValues(value, flatten)
      }
      for (const [tag, [is, write]] of forms) {
        if (!is(value)) continue
        const content = write(value as never)
        if (!tag.startsWith("$class")) return { [tag]: flatten(content) }
        return {
          [tag]: (content as [string, unknown][]).map(([name, field]) => [
            name,
            inField(`${name} of ${tag.slice(1)}`, field, flatten),
          ]),
        }
      }
      return refuse(value, "a value that comes back as it was: name its class, as in stream.as(structured(TheClass))")
    }
  function revive(value: unknown): unknown {
    if (!isPlain(value)) return Array.isArray(value) ? value.map(revive) : value
    const [tag, fields] = [tagOf(value), mapValues(value, revive)]
    return tag ? (forms.get(tag) ?? refuse(tag, "known to this codec"))[2](fields[tag] as never) : fields
  }
  const decode = (data: Buffer, start: number, end: number) => {
    const text = data.toString("utf8", start, end)
    return text.includes('{"$') ? revive(JSON.parse(text)) : JSON.parse(text)
  }
  const [ofValue, ofKey] = [flattener(true), flattener(false)]
  return keepsPlainValues({
    type: "json",
    encode: (value) => JSON.stringify(ofValue(value)),
    encodeKey: (key) => JSON.stringify(ofKey(key)),
    decode,
  })
}

/** Converts a time in ms since 1970 to its wire form. */
export const instant = (time: number | Date): bigint =>
  time != null && Math.abs(+time) <= Number.MAX_SAFE_INTEGER ? BigInt(Math.floor(+time)) : refuse(time, "a Date or a time in ms")

/** Converts a duration in ms to its wire form. */
export const duration = (ms = 0): bigint => (Number.isSafeInteger(ms) && ms >= 0 ? BigInt(ms) : refuse(ms, "a duration in ms"))
