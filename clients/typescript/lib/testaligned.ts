// Finds the tumbling, sliding and calendar windows that contain a given time, as a node does. The test helper uses this module.
import type { WindowAssigner } from "./generated/simple.js"
import { DAY } from "./windows.js"

export type Bounds = { start: number; end: number }

const gcd = (a: number, b: number): number => (b ? gcd(b, a % b) : a)
const floor = (time: number, step: number) => Math.floor(time / step) * step
const formats = new Map<string, Intl.DateTimeFormat>()

/** Returns how far a time zone is ahead of UTC at the given time. */
function ahead(timeZone: string, time: number): number {
  if (!timeZone) return 0
  const format = formats.get(timeZone) ?? new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" })
  formats.set(timeZone, format)
  const [, sign, hours = 0, minutes = 0, seconds = 0] = /GMT(\D)(\d+):(\d+)(?::(\d+))?/.exec(format.format(time)) ?? []
  return (sign === "+" ? 1000 : -1000) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds))
}

/** Returns the instant at which a zone's clock first shows the given time, or skips that time. */
function shows(timeZone: string, clock: number): number {
  const [old, current] = [clock - ahead(timeZone, clock - DAY), clock - ahead(timeZone, clock + DAY)]
  if (old + ahead(timeZone, old) === clock) return old
  if (current >= old) return current
  let [before, after] = [current - 1, old]
  while (after - before > 1) {
    const middle = Math.floor((before + after) / 2)
    if (middle + ahead(timeZone, middle) >= clock) after = middle
    else before = middle
  }
  return after
}

/** Returns the slice that contains the given time. Each window consists of whole slices. */
export function sliceAt({ sizeMs, slideMs, offsetMs, months, timeZone }: WindowAssigner, time: number): Bounds {
  const [step, offset] = [gcd(Number(sizeMs), Number(slideMs)), Number(offsetMs)]
  const shown = time + ahead(timeZone, time) - offset
  // If the clock shifts by whole slices, the repeated hour has two sets of slices.
  const even = (other: number) => (ahead(timeZone, other) - ahead(timeZone, time)) % step === 0
  if (!months && step < DAY && even(time - step - DAY) && even(time + step + DAY)) {
    const start = time - shown + floor(shown, step)
    return { start, end: start + step }
  }
  const begin = (index: number) => shows(timeZone, (months ? Date.UTC(1970, index * months) : index * step) + offset)
  const day = new Date(shown)
  let index = Math.floor(months ? ((day.getUTCFullYear() - 1970) * 12 + day.getUTCMonth()) / months : shown / step)
  while (begin(index + 1) <= time) index++
  return { start: begin(index), end: begin(index + 1) }
}

/** Returns the windows that contain the given time, earliest first. */
export function windowsAt(by: WindowAssigner, time: number): Bounds[] {
  if (by.months) return [sliceAt(by, time)]
  const [size, slide, offset] = [Number(by.sizeMs), Number(by.slideMs || by.sizeMs), Number(by.offsetMs)]
  const windows: Bounds[] = []
  if (!by.timeZone) {
    const last = floor(time - offset, slide) + offset
    for (let start = last; start > time - size; start -= slide) windows.unshift({ start, end: start + size })
    return windows
  }
  if (size % slide) throw new RangeError("with a time zone, the window size must be a multiple of the slide")
  for (let first = sliceAt(by, time); windows.length < size / slide; first = sliceAt(by, first.start - 1)) {
    let { end } = first
    for (let more = size / slide - 1; more > 0; more--) end = sliceAt(by, end).end
    windows.unshift({ start: first.start, end })
  }
  return windows
}
