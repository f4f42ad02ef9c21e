// Row types convert what they are given. In state, a value must come back as it was.
import { inspect } from "node:util"
import { inField, isPlain } from "./codecs.js"
import { type Codec, decode, toBuffer } from "./columns.js"
import type { FieldType } from "./rows.js"

/** Returns a codec that refuses a value which a row type would change. Any other codec does that itself. */
export function keeping<T>(codec: Codec<T>): Codec<T> {
  if (!("convert" in codec)) return codec
  const { convert } = codec as FieldType<T>
  const hasUntypedParts = JSON.stringify(codec.schema).includes('"type":"any"')
  const encode = (value: T) => {
    const encoded = codec.encode(value)
    compare(value, hasUntypedParts ? decode(codec, toBuffer(encoded)) : convert(value))
    return encoded
  }
  return { ...codec, encode }
}

const show = (value: unknown) => inspect(value, { depth: 0, maxStringLength: 60, breakLength: Infinity })

function compare(value: unknown, back: unknown): void {
  if (value === back || Object.is(value, back)) return
  if (back === undefined) throw new TypeError("the row type does not declare the field, so state would lose it")
  if (Array.isArray(value) && Array.isArray(back) && value.constructor === Array) {
    for (const [index, element] of value.entries()) compare(element, back[index])
  } else if (isPlain(value) && isPlain(back)) {
    for (const [name, field] of Object.entries(value)) {
      const found = Object.hasOwn(back, name) ? back[name as keyof object] : undefined
      if (field !== found) inField(name, field, () => compare(field, found))
    }
  } else if (!isSameLeaf(value, back)) {
    throw new TypeError(`${show(value)} would come back from state as ${show(back)}: declare its type, or use structured()`)
  }
}

function isSameLeaf(value: unknown, back: unknown): boolean {
  if (value instanceof Date) return back instanceof Date && +value === +back
  return value instanceof Uint8Array && back instanceof Uint8Array
}
