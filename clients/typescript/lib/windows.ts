import { duration, instant } from "./codecs.js"
import { type DeepPartial, type Join, JoinKind, type WindowAssigner } from "./generated/simple.js"
import type { SideOutput } from "./instance.js"
import type { OperatorOptions } from "./options.js"

/**
 * Defines the windows, with times in ms: windows of a fixed `size`, sessions that end after a `gap`, or windows of a `count` of
 * values. With `slide` the windows overlap. `calendar` weeks begin on Monday. For calendar months, quarters and years, `offset`
 * must be at least 0 and less than 28 days.
 */
export type Windows =
  | { size: number; slide?: number; offset?: number; timeZone?: string; processingTime?: boolean }
  | { calendar: "week" | "month" | "quarter" | "year"; offset?: number; timeZone?: string }
  | { gap: number; processingTime?: boolean }
  | { count: number; slide?: number }

/** How a window handles late records and early results. */
export interface WindowOptions<T> extends OperatorOptions {
  /** Keeps windows for this many extra ms. Each late record emits its window's result again. */
  allowedLateness?: number
  /** Emits the results so far at this interval, in ms. */
  earlyResults?: number
  /** Receives the records whose windows are closed. */
  late?: SideOutput<T>
}

/** The result of a window that lasts from `start` up to, but not including, `end`, in ms since 1970. */
export type WindowResult<K, V> = {
  key: K
  start: number
  end: number
  value: V
  /**
   * Set if the result replaces an earlier result. This happens when the clock has closed the window, and more records then arrive
   * for that window without being out of order.
   */
  revision?: true
  /**
   * In a revision of a session, the sessions whose results the revision replaces. For other windows the list is empty, since a
   * revision replaces the earlier result of the same window.
   */
  replaces?: { start: number; end: number }[]
}

/** Reads a row of `Records.revisions`. A first result has none of these fields. */
export function revision(row: Buffer | null): Pick<WindowResult<never, never>, "revision" | "replaces"> | undefined {
  if (!row) return undefined
  const time = (index: number) => Number(row.readBigInt64LE(8 * index))
  return {
    revision: true,
    replaces: Array.from({ length: row.length / 16 }, (_, i) => ({ start: time(2 * i), end: time(2 * i + 1) })),
  }
}

/**
 * Defines which values of a key match. With `window`, values match if they are in the same window. With `between`, they match if
 * their times differ by an amount between two bounds. With `table`, each left value matches the latest row, or the row as of the
 * value's time. A row for which `deletes` returns true is removed from the table. With `allowedLateness`, a window is kept
 * for that many extra ms, and each late value makes the window emit all its pairs again.
 *
 * With the latest row, each value sees at least the rows that were written before the value was read. It waits in state for one or
 * two checkpoints, and longer while the table's source lags. With `waitForTable: false` it does not wait, and with true the job is
 * refused if the join cannot wait.
 */
export type JoinOptions<R> = OperatorOptions &
  (
    | { window: Windows; allowedLateness?: number }
    | { between: [lower: number, upper: number] }
    | { table: "newest" | "as-of"; waitForTable?: boolean; deletes?(row: R): boolean }
  )

export const DAY = 86_400_000
const WEEK = 7 * DAY
const MONTHS = new Map(Object.entries({ month: 1, quarter: 3, year: 12 }))

function ofCalendar({ calendar, offset = 0, timeZone }: Extract<Windows, { calendar: string }>): DeepPartial<WindowAssigner> {
  if (calendar === "week") return assigner({ size: WEEK, offset: (4 * DAY + offset) % WEEK, timeZone }) // 1970 began on a Thursday
  const months = MONTHS.get(calendar)
  if (!months) throw new TypeError(`calendar must be "week", "month", "quarter" or "year", got ${JSON.stringify(calendar)}`)
  if (offset < 0 || offset >= 28 * DAY) {
    throw new RangeError(`the offset of a ${calendar} must be at least 0 and less than 28 days, got ${offset} ms`)
  }
  return { months, offsetMs: instant(offset), timeZone }
}

export function assigner(windows: Windows): DeepPartial<WindowAssigner> {
  if ("calendar" in windows) return ofCalendar(windows)
  if ("count" in windows) return { count: windows.count, countSlide: windows.slide }
  if ("gap" in windows) return { gapMs: duration(windows.gap), processingTime: windows.processingTime }
  const { size, slide, offset = 0, timeZone, processingTime } = windows
  return { sizeMs: duration(size), slideMs: duration(slide), offsetMs: instant(offset), timeZone, processingTime }
}

export function joinKind(how: JoinOptions<never>): DeepPartial<Join> {
  if ("window" in how) {
    return { kind: JoinKind.WINDOW, assigner: assigner(how.window), allowedLatenessMs: duration(how.allowedLateness) }
  }
  if ("between" in how) {
    const [lower, upper] = how.between
    if (lower > upper) throw new RangeError(`the lower bound of an interval is above the upper one: ${lower} ms > ${upper} ms`)
    return { kind: JoinKind.INTERVAL, lowerMs: instant(lower), upperMs: instant(upper) }
  }
  const { waitForTable } = how
  if (how.table !== "as-of")
    return { kind: JoinKind.TABLE, waitsForTable: waitForTable, mayWaitForTable: waitForTable === undefined }
  if (how.waitForTable) throw new TypeError("an as-of join waits for its table's watermark already: remove waitForTable")
  return { kind: JoinKind.TABLE_AS_OF }
}
