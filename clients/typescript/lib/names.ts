// How the names of a record are compared with the fields of a row type. The nodes do the same for files (internal/rows/header.go).
import { isDeepStrictEqual } from "node:util"
import { warnOnce } from "./copies.js"

type Members = Record<string, unknown>

/** All shorter names are near each other, and longer ones are no misspellings. */
const [SHORTEST, LONGEST] = [5, 100]
const [WATCHED_ROWS, MOST_OTHERS, MOST_SHOWN, MOST_CACHED] = [1000, 64, 8, 1024]

/** Returns the form in which "Customer Name", "customer_name" and "customerName" are equal. */
/** Returns a name without the case and the separators in which its spellings differ. */
export const fold = (name: string) => name.replace(/[\s_.-]/g, "").toLowerCase()
const wordsOf = (name: string): string[] => name.toLowerCase().match(/[\p{L}\p{N}]{4,}/gu) ?? []

/** Counts the letters that must be inserted, deleted or replaced to turn a into b. */
function distance(a: string, b: string): number {
  let last = Array.from({ length: b.length + 1 }, (_, j) => j)
  for (let i = 0; i < a.length; i++) {
    const row = [i + 1]
    for (let j = 0; j < b.length; j++) {
      row.push(Math.min((last[j + 1] as number) + 1, (row[j] as number) + 1, (last[j] as number) + Number(a[i] !== b[j])))
    }
    last = row
  }
  return last[b.length] as number
}

function isSimilar(field: string, name: string): boolean {
  if (field.length < SHORTEST || name.length > LONGEST) return false
  return fold(name).startsWith(fold(field)) || distance(fold(field), fold(name)) <= Math.max(2, field.length >> 2)
}

/** Returns the names that look like a misspelling of the field, that add a unit to it, or that share a word with it. */
const alike = (field: string, names: string[]) =>
  names.filter((name) => isSimilar(field, name) || wordsOf(name).some((word) => wordsOf(field).includes(word)))

/** Matches names with the fields of one row type, and reports the fields that the first rows lack. */
export class FieldNames {
  readonly #fields: string[]
  readonly #byFold: Map<string, string>
  /** The field of each name that has occurred, or null if no field takes the name. */
  readonly #known = new Map<string, string | null>()
  /** The fields that no row has had, and that have not been reported. */
  readonly #missing: Set<string>
  readonly #others: string[] = []
  /** The other spellings that have filled their field, and those that have occurred beside it with another value. */
  readonly #filling = new Set<string>()
  readonly #differing = new Set<string>()
  #watched = 0

  constructor(fields: string[]) {
    this.#fields = fields
    this.#byFold = new Map(fields.toReversed().map((field) => [fold(field), field]))
    this.#missing = new Set(fields)
  }

  /** Returns the members of an object by the names of their fields. An exact name wins over other spellings. */
  respelled(given: Members): Members {
    if (this.#missing.size > 0) this.#watch(given)
    const names = Object.keys(given)
    if (names.length === this.#fields.length && this.#fields.every((field) => Object.hasOwn(given, field))) return given
    let named = given
    for (const name of names) {
      const field = this.#fieldOf(name)
      if (field === null || field === name || !this.#fills(name, field, given)) continue
      if (Object.hasOwn(named, field)) throw new TypeError(`two fields differ only in how the name ${field} is spelled`)
      if (named === given) named = { ...given }
      named[field] = given[name]
    }
    return named
  }

  /** Reports whether another spelling fills its field. It does not once the two have turned out to be different fields. */
  #fills(name: string, field: string, given: Members): boolean {
    const remember = (names: Set<string>) => names.size < MOST_CACHED && names.add(name)
    if (!Object.hasOwn(given, field)) {
      if (this.#differing.has(name)) return false
      remember(this.#filling)
      return true
    }
    if (isDeepStrictEqual(given[name], given[field])) return false
    remember(this.#differing)
    if (!this.#filling.has(name)) return false
    const other = name.slice(0, LONGEST)
    const found = `earlier records have filled ${field} from ${other}, which has turned out to be another field`
    throw new TypeError(`${found}; declare ${other} as well, so that each name fills only its own field`)
  }

  /** Returns a hint at the member that an absent field may be meant for, or an empty text. */
  suggestion(field: string, given: Members): string {
    const unread = Object.keys(given).filter((name) => this.#fieldOf(name) === null)
    const [near] = alike(field, unread)
    return near ? ` (did you mean ${near.slice(0, LONGEST)}?)` : ""
  }

  #fieldOf(name: string): string | null {
    let field = this.#known.get(name)
    if (field === undefined) {
      field = this.#fields.includes(name) ? name : (this.#byFold.get(fold(name)) ?? null)
      if (this.#known.size < MOST_CACHED && name.length <= LONGEST) this.#known.set(name, field)
    }
    return field
  }

  /** Notes the names of one of the first rows. A missing field is reported when a similar name turns up, or at the end. */
  #watch(given: Members): void {
    const known = this.#others.length
    for (const name of Object.keys(given)) {
      const field = this.#fieldOf(name)
      if (field !== null) this.#missing.delete(field)
      else if (this.#others.length < MOST_OTHERS && !this.#others.includes(name)) this.#others.push(name)
    }
    if (this.#others.length > known) this.#report(alike)
    this.#watched++
    if (this.#watched < WATCHED_ROWS) return
    this.#report((_, others) => others.slice(0, MOST_SHOWN))
    this.#missing.clear()
  }

  #report(candidates: (field: string, others: string[]) => string[]): void {
    for (const field of this.#missing) {
      const names = candidates(field, this.#others).map((name) => JSON.stringify(name.slice(0, 40)))
      if (names.length === 0) continue
      this.#missing.delete(field)
      const found = `the first records have no field "${field}", but they have ${names.join(", ")}`
      warnOnce(`${found}; if you mean one of those, correct the name`)
    }
  }
}
