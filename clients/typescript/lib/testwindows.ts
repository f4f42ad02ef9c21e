// Windows for the test helper. They keep every record, and produce the same results as a node.
import { float64, integer } from "./codecs.js"
import { decode, pack, toBuffer } from "./columns.js"
import { Aggregate, type Window, type WindowAssigner } from "./generated/simple.js"
import { type Bounds, sliceAt, windowsAt } from "./testaligned.js"
import { isWithdrawn, type Label, type Stamp, unstamped, withdraw } from "./testlabels.js"

/** A record between two steps. */
export type Item = {
  value: Buffer | null
  key: Buffer | null
  time: number
  right?: Buffer | null
  start?: number
  end?: number
  /** A row of `Records.revisions`. */
  revision?: Buffer
  /** In a window, the number of records of the same key that arrived earlier. */
  arrival?: number
  label?: Label
} & {
  headers?: Buffer | null
  topic?: string
  partition?: number
}

/** The clocks that can fire timers. */
export type Clock = "event" | "data" | "processing"

/** What a window or a join needs from the test run. */
export interface Host {
  readonly strict: boolean
  /** How long the step may still change a result after data time has passed that result. */
  readonly ownLag: number
  /** Whether an input of the step can have provisional values. */
  readonly takesProvisional: boolean
  now(clock?: Clock): number
  /** With `waits`, a timer whose time has already passed waits for the next watermark. */
  at(time: number, clock: Clock, fire: () => Promise<void>, waits?: boolean): void
  put(item: Item, output?: number): Promise<void>
  /** Returns the accumulator that a step's function computes from a list of values. */
  fold(step: number, values: Buffer): Promise<Buffer>
}

/** Handles the records of one key. */
export interface Keyed {
  take(item: Item, argument: number): Promise<void>
  /** Removes the effects of withdrawn values. */
  settle?(): Promise<void>
}

type Emitted = Bounds & { stamp: Stamp }
/**
 * `stamp` is the stamp of the pane's result, once the pane has emitted one. `earlier` holds the results that this result
 * replaces.
 */
type Pane = Bounds & { sides: [Item[], Item[]]; stamp?: Stamp; earlier: Emitted[] }

const emittedBy = ({ start, end, stamp, earlier }: Pane): Emitted[] => (stamp ? [{ start, end, stamp }] : earlier)

export function panes(
  by: WindowAssigner,
  lateness: number,
  host: Host,
  result: (pane: Pane, label?: Label) => Promise<void>,
): Keyed {
  const gap = Number(by.gapMs)
  const clock = by.processingTime ? "processing" : "event"
  const [open, counted] = [new Set<Pane>(), [] as Item[]]
  const givenUp = ({ end }: Bounds) => end - 1 + host.ownLag <= host.now(by.processingTime ? clock : "data")

  /** Reports whether a record may belong to a session that has expired. `first` is the first session that it would join. */
  function missesSession(own: Bounds, first?: Pane): boolean {
    if (!gap || host.strict || by.processingTime) return false
    return [...open].some((p) => givenUp(p) && own.start <= p.end) || (givenUp(own) && own.start < (first?.start ?? Infinity))
  }

  function add(item: Item, argument: number, { start, end }: Bounds, again = false): boolean {
    const touches = (p: Pane) => (gap ? p.start <= end && start <= p.end : p.start === start)
    const met = [...open].filter((p) => (again || !givenUp(p)) && touches(p)).sort((a, b) => a.start - b.start)
    const sides = [0, 1].map((i) => [...met.flatMap((p) => p.sides[i] ?? []), ...(i === argument ? [item] : [])]) as Pane["sides"]
    const bounds = { start: Math.min(start, ...met.map((p) => p.start)), end: Math.max(end, ...met.map((p) => p.end)) }
    if (!again && (givenUp(bounds) || missesSession({ start, end }, met[0]))) return false
    const pane: Pane = { ...bounds, sides, earlier: met.flatMap(emittedBy) }
    for (const merged of met) open.delete(merged)
    open.add(pane)
    const behind = pane.end - 1 <= host.now(clock)
    host.at(pane.end - 1, clock, () => fire(pane, behind))
    // An open session must not let the results that it replaces become final.
    for (const old of behind ? [] : pane.earlier) host.at(old.end - 1 + host.ownLag, "data", async () => withdraw(old.stamp))
    return true
  }

  async function fire(pane: Pane, behind: boolean): Promise<void> {
    if (!open.has(pane) || pane.stamp) return
    const replaces = pane.earlier.map((old) => old.stamp)
    pane.stamp = { requested: lateness > 0 && pane.end - 1 <= host.now("data"), replaces }
    await result(pane, by.processingTime ? undefined : { stamp: pane.stamp, revision: behind || replaces.length > 0 })
    replaces.forEach(withdraw)
  }

  /** Rebuilds a pane from the remaining values. A session may split, and a pane may disappear. */
  function rebuild(pane: Pane): void {
    open.delete(pane)
    const others = new Set(open)
    for (const [argument, items] of pane.sides.entries()) {
      for (const item of items.filter((one) => !isWithdrawn(one))) {
        add(item, argument, gap ? { start: item.time, end: item.time + gap } : pane, true)
      }
    }
    const pieces = [...open].filter((piece) => !others.has(piece)).sort((a, b) => a.start - b.start)
    for (const old of emittedBy(pane)) {
      const heir = pieces.find(({ start, end }) => start < old.end && old.start < end)
      if (heir) heir.earlier.push(old)
      else withdraw(old.stamp)
    }
  }

  let arrivals = 0
  async function take(record: Item, argument: number): Promise<void> {
    const { label } = record
    const late = () => host.put({ ...record, label: unstamped(label) }, 1)
    if (label?.revision && !label.stamp) return late() // so that it is not added twice
    const item = { ...record, arrival: arrivals++, label: by.count || by.processingTime ? undefined : label }
    if (by.count) {
      const due = counted.push(item) % (by.countSlide || by.count) === 0
      return due ? result({ start: 0, end: 0, sides: [counted.slice(-by.count), []], earlier: [] }, unstamped(label)) : undefined
    }
    const time = by.processingTime ? host.now(clock) : item.time
    const windows = gap ? [{ start: time, end: time + gap }] : windowsAt(by, time)
    const taken = windows.filter((bounds) => add(item, argument, bounds))
    // A record in the gap between two windows belongs to no window. Only strict time treats such a record as late.
    if (windows.length ? !taken.length : host.strict && time + lateness <= host.now("data")) await late()
    else if (lateness && !host.takesProvisional) {
      // Each record within the lateness has a result of its own.
      const due = [...open].filter(({ end }) => end - 1 <= host.now(clock))
      for (const pane of due.sort((a, b) => a.end - b.end)) await fire(pane, true)
    }
  }

  async function settle(): Promise<void> {
    for (const pane of [...open].filter(({ sides }) => sides.some((items) => items.some(isWithdrawn)))) rebuild(pane)
  }
  return { take, settle }
}

export const inOrder = (items: Item[], host: Host) =>
  items.toSorted((a, b) => (host.strict ? 0 : a.time - b.time) || (a.arrival ?? 0) - (b.arrival ?? 0))

export function window(how: Window, key: Item["key"], host: Host): Keyed {
  const { assigner, aggregate, allowedLatenessMs, earlyResultsMs } = how
  if (earlyResultsMs) throw new Error("early results of windows need a cluster")
  const fold = async (values: Buffer[]) => {
    if (how.fold !== undefined) return pack([await host.fold(how.fold, pack(values))])
    if (aggregate === Aggregate.UNSPECIFIED) return pack(values)
    if (aggregate === Aggregate.COUNT) return integer.encode(values.length)
    const f = aggregate === Aggregate.MIN ? Math.min : aggregate === Aggregate.MAX ? Math.max : (a: number, b: number) => a + b
    const numbers = values.filter((value) => value !== null).map((value) => decode(float64, value))
    if (!numbers.length) return null
    const folded = numbers.reduce((a, b) => f(a, b))
    return float64.encode(aggregate === Aggregate.AVERAGE ? folded / numbers.length : folded)
  }
  const by = assigner as WindowAssigner
  // Accumulators receive values in order of arrival, one time slice after another.
  const sliceOf = (item: Item) => (by.sizeMs && !by.processingTime ? sliceAt(by, item.time).start : 0)
  return panes(by, Number(allowedLatenessMs), host, async ({ start, end, sides: [items], earlier }, label) => {
    const ordered = by.count
      ? items
      : how.fold !== undefined
        ? items.toSorted((a, b) => sliceOf(a) - sliceOf(b))
        : how.accumulatorType
          ? items.toSorted((a, b) => (a.arrival ?? 0) - (b.arrival ?? 0))
          : inOrder(items, host)
    const folded = await fold(ordered.map((item) => item.value as Buffer))
    const value = folded === null ? null : toBuffer(folded)
    const time = by.count ? (items.at(-1)?.time ?? 0) : end - 1
    const bounds = (by.gapMs ? earlier : []).flatMap((old) => [old.start, old.end].map((at) => toBuffer(integer.encode(at))))
    const revision = label?.revision && !by.count ? Buffer.concat(bounds) : undefined
    return host.put({ key, start, end, time, value, revision, label })
  })
}
