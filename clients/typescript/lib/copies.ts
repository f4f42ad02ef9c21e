// Copies values, so that two functions never share a mutable one.
import { EventEmitter } from "node:events"
import { readInstant, writeInstant } from "./instants.js"

const warned = new Set<string>()

/** Emits a process warning, once per distinct text. The text must not contain record values. */
export function warnOnce(text: string): void {
  if (!warned.has(text)) process.emitWarning(text, "HoldfastWarning")
  warned.add(text)
}

/** Matches the source code of a class that has hidden content: in the JavaScript engine, in #fields, or in a WeakMap. */
const HIDES = /\[native code\]|\.#|^\s*#\w|PrivateField|privateGet|\.(get|set)\(this[,)]/m
const hiding = new WeakMap<object, boolean>()

/** Reports whether the instances of a prototype have content that is not in their public fields. */
export function hidesContent(prototype: object | null): boolean {
  if (prototype === null || prototype === Object.prototype) return false
  if (!hiding.has(prototype)) {
    hiding.set(prototype, HIDES.test(String(prototype.constructor)) || hidesContent(Object.getPrototypeOf(prototype)))
  }
  return hiding.get(prototype) as boolean
}

/** The classes whose instances are shared instead of copied, because they are not data that a function would modify. */
const NEVER_COPIED = [Error, RegExp, Promise, EventEmitter, EventTarget, WeakMap, WeakSet]
const TREE_DEPTH = 32
const TOO_DEEP = Symbol("the value may refer to itself")

/** Returns a copy that shares nothing mutable with the value. Primitives and deeply frozen objects are not copied. */
export function copy<T>(value: T): T {
  if (typeof value !== "object" || value === null) return value
  try {
    return part(value, 0) as T
  } catch (thrown) {
    if (thrown !== TOO_DEEP) throw thrown
    return part(value, 0, new Map()) as T
  }
}

/**
 * `seen` maps originals to the copies made so far. Without `seen`, the value is assumed to be a tree, which makes copying much
 * cheaper.
 */
function part(value: unknown, depth: number, seen?: Map<object, unknown>): unknown {
  if (typeof value !== "object" || value === null) return value
  if (seen?.has(value)) return seen.get(value)
  if (!seen && depth > TREE_DEPTH) throw TOO_DEEP
  const made = shallow(value) as Record<string, unknown>
  seen?.set(value, made)
  if (made === value || ArrayBuffer.isView(made)) return made
  if (isFlat(made)) return Object.isFrozen(value) ? value : made
  if (value instanceof Map && made instanceof Map) {
    for (const [key, content] of value) made.set(part(key, depth + 1, seen), part(content, depth + 1, seen))
  } else if (value instanceof Set && made instanceof Set) {
    for (const element of value) made.add(part(element, depth + 1, seen))
  } else if (!(value instanceof Date || value instanceof URL || value instanceof ArrayBuffer)) {
    let changed = false
    for (const key of Array.isArray(made) ? made.keys() : Object.keys(made)) {
      const field = made[key]
      if (typeof field !== "object" || field === null) continue
      made[key] = part(field, depth + 1, seen)
      changed ||= made[key] !== field
    }
    if (!changed && Object.isFrozen(value)) return value
  }
  return made
}

/** Reports whether a value is a plain object of primitives. V8 reads fields much faster in `for…in` than by a list of keys. */
function isFlat(value: Record<string, unknown>): boolean {
  if (Object.getPrototypeOf(value) !== Object.prototype) return false
  for (const key in value) if (typeof value[key] === "object" && value[key] !== null) return false
  return true
}

/** Returns a new object with the same fields, an empty map or set, or the value itself if it is not to be copied. */
function shallow(value: object): object {
  const prototype = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return { ...value }
  if (prototype === Array.prototype) return "index" in value ? Object.assign([], value) : (value as []).slice() // a match has fields
  if (prototype === Map.prototype) return new Map()
  if (prototype === Set.prototype) return new Set()
  if (prototype === Date.prototype) return readInstant(writeInstant(value as Date))
  if (prototype === URL.prototype) return new URL(value as URL)
  if (Buffer.isBuffer(value)) return Buffer.from(value)
  if (value instanceof ArrayBuffer || (ArrayBuffer.isView(value) && "slice" in value)) return (value as Uint8Array).slice(0)
  if (NEVER_COPIED.some((type) => value instanceof type)) return value
  // A function in a field may be bound to the original object.
  if (!hidesContent(prototype) && !Object.values(value).some((field) => typeof field === "function")) {
    const fields = Object.getOwnPropertyDescriptors(value)
    for (const field of Object.values(fields)) if ("value" in field) field.writable = true
    return Object.create(prototype, fields)
  }
  const name = prototype?.constructor?.name
  warnOnce(
    `a ${name} cannot be copied, since it has private content. Functions share it, so none may change it once it is emitted`,
  )
  return value
}
