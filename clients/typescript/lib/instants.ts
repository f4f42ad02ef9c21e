// A Date has only milliseconds. This module remembers the finer digits of the dates that it reads, so that a job writes them again.

/** The digits after the third, for each date that had any, and the time that the date had then. */
const finer = new WeakMap<Date, { ms: number; digits: string }>()

const FINER_DIGITS = /\.\d{3}(\d{0,5}[1-9])/

/** Makes a Date of ISO 8601 or of ms. */
export function readInstant(time: string | number): Date {
  const date = new Date(time)
  const digits = typeof time === "string" ? FINER_DIGITS.exec(time)?.[1] : undefined
  if (digits) finer.set(date, { ms: +date, digits: digits.padEnd(digits.length > 3 ? 6 : 3, "0") })
  return date
}

/** Returns ISO 8601 with all digits if the date was read with finer digits and has not changed since, and otherwise undefined. */
export function exactInstant(date: Date): string | undefined {
  const known = finer.get(date)
  return known?.ms === +date ? `${date.toISOString().slice(0, -1)}${known.digits}Z` : undefined
}

/** Returns the argument with which {@link readInstant} makes an equal date. */
export const writeInstant = (date: Date): string | number => exactInstant(date) ?? +date
