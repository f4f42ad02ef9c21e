// Rows as JSON text, with all digits of their numbers (docs/guides/formats.md).
import { checkJson, inField, mapValues, refuse } from "./codecs.js"
import type { Codec } from "./columns.js"
import { hidesContent } from "./copies.js"
import { exactInstant } from "./instants.js"
import { keepsPlainValues } from "./references.js"

/** The prefix of a string that holds the digits of a number. It is an unpaired surrogate, which no valid text contains. */
const MARK = "\udfff"
const MAY_LOSE_DIGITS = /(?:\d{16}|\.\d+|\d[eE][-+]?\d+)\s*(?:[,}\]]|$)/
const LONG_DIGITS = /(?<![.\d])\d{16}/
const STRING_OR_NOT_FINITE = /"[^"\\]*(?:\\.[^"\\]*)*"?|NaN|-?Infinity/g
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/g

/** Parses JSON, but keeps fractions and long integers as marked strings, which {@link literal} and {@link untyped} read. */
export function parseRow(text: string): unknown {
  const mark = (token: string) => (token[0] !== '"' && MAY_LOSE_DIGITS.test(token) ? `"${MARK}${token}"` : token)
  return parseJson(MAY_LOSE_DIGITS.test(text) ? text.replace(STRING_OR_NUMBER, mark) : text)
}

/** Parses JSON in which NaN and the infinities may lack their quotes, as Python writes them. */
function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return JSON.parse(text.replace(STRING_OR_NOT_FINITE, (token) => (token[0] === '"' ? token : `"${token}"`)))
  }
}

/** The JSON of a topic. It differs from `json()` in that an integer beyond 2^53 is a bigint. */
export const exactJson: Codec<unknown> = keepsPlainValues({
  type: "json",
  encode(value) {
    let hasLongInteger = false
    checkJson(value, (other) => {
      hasLongInteger = typeof other === "bigint" && !Number.isSafeInteger(Number(other))
      return hasLongInteger
    })
    return hasLongInteger ? printRow(value) : JSON.stringify(value)
  },
  decode(data, start, end) {
    const text = data.toString("utf8", start, end)
    return LONG_DIGITS.test(text) ? untyped(parseRow(text)) : parseJson(text)
  },
})

/** Returns a string unchanged, and a number or a boolean as the text it was written with. Returns undefined for other values. */
export function literal(value: unknown): string | undefined {
  if (typeof value === "string") return value[0] === MARK ? value.slice(1) : value
  return ["number", "bigint", "boolean"].includes(typeof value) ? String(value) : undefined
}

/** Replaces marked strings by numbers, or by bigints for integers beyond 2^53. */
export function untyped(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(untyped)
  if (value && Object.getPrototypeOf(value) === Object.prototype) return mapValues(value, untyped)
  if (typeof value !== "string" || value[0] !== MARK) return value
  const digits = value.slice(1)
  return /[.eE]/.test(digits) || Number.isSafeInteger(Number(digits)) ? Number(digits) : BigInt(digits)
}

/** Formats a value as a row. Undefined fields are omitted. */
export const printRow = (value: unknown): string => print(value, false)

/** Like {@link printRow}, but for sinks: it marks bytes to distinguish them from text (docs/internals/simple-mode.md, S25). */
export const printSinkRow = (value: unknown): string => print(value, true)

function print(value: unknown, marks: boolean): string {
  switch (typeof value) {
    case "string":
      return value.isWellFormed() ? JSON.stringify(value) : refuse(value, "a well-formed string")
    case "number":
      return Object.is(value, -0) ? "-0" : Number.isFinite(value) ? String(value) : `"${value}"`
    case "bigint":
    case "boolean":
      return String(value)
    case "object":
      return value === null ? "null" : printObject(value, marks)
    default:
      return refuse(value, "a value that a row can hold")
  }
}

function printBytes(bytes: Buffer, marks: boolean): string {
  const text = bytes.toString("base64")
  return marks && text ? `"\\u00${text.charCodeAt(0).toString(16)}${text.slice(1)}"` : `"${text}"`
}

function printObject(value: object, marks: boolean): string {
  if (value instanceof Date && Number.isNaN(+value)) refuse(value, "a valid Date")
  const exact = value instanceof Date ? exactInstant(value) : undefined
  if (exact) return `"${exact}"`
  if (value instanceof Uint8Array) return printBytes(Buffer.from(value), marks)
  if (value instanceof ArrayBuffer) return printBytes(Buffer.from(value), marks)
  if (Array.isArray(value) || value instanceof Set || (ArrayBuffer.isView(value) && Symbol.iterator in value)) {
    return `[${Array.from(value as Iterable<unknown>, (element) => print(element ?? null, marks))}]`
  }
  if ("toJSON" in value && typeof value.toJSON === "function") return print(value.toJSON(), marks)
  if (!(value instanceof Map) && hidesContent(Object.getPrototypeOf(value))) {
    refuse(value, "a value that a row can hold: it has private content, so it needs a toJSON method")
  }
  let text = ""
  for (const [key, field] of value instanceof Map ? value : Object.entries(value)) {
    const name = literal(key) ?? refuse(key, "a string or a number, as the key of a map must be")
    if (field !== undefined) text += `${text && ","}${printRow(name)}:${inField(name, field, marks ? printSinkRow : printRow)}`
  }
  return `{${text}}`
}
