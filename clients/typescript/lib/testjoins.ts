// Joins for the test helper. They keep every record, and produce the same results as a node.
import { type Join, JoinKind, type WindowAssigner } from "./generated/simple.js"
import { NULL_KEY } from "./keys.js"
import { isWithdrawn, type Label, type Stamp, withdraw } from "./testlabels.js"
import { type Host, type Item, inOrder, type Keyed, panes } from "./testwindows.js"

const isLateRevision = ({ label }: Item) => !!label?.revision && !label.stamp
const canMatch = ({ key }: Item) => !key?.equals(NULL_KEY)
const pairOf = (left: Item | undefined, right: Item | undefined, time: number, label?: Label): Item => ({
  ...(left ?? { ...(right as Item), value: null }),
  right: right?.value ?? null,
  time,
  label,
})

export function join(how: Join, host: Host): Keyed {
  if (how.kind === JoinKind.WINDOW) return windowJoin(how, host)
  if (how.kind === JoinKind.INTERVAL) return intervalJoin(how, host)
  return how.kind === JoinKind.TABLE ? tableJoin(how, host) : asOfJoin(how, host)
}

function windowJoin({ assigner, leftOuter, rightOuter, allowedLatenessMs }: Join, host: Host): Keyed {
  return panes(assigner as WindowAssigner, Number(allowedLatenessMs), host, async ({ end, sides }, label) => {
    const [lefts, rights] = [inOrder(sides[0], host), inOrder(sides[1], host)]
    const emit = (left?: Item, right?: Item) => host.put(pairOf(left, right, end - 1, label))
    if (lefts.some(canMatch) && rights.length) {
      for (const left of lefts) for (const right of rights) await emit(left, right)
      return
    }
    for (const left of leftOuter ? lefts : []) await emit(left, undefined)
    for (const right of rightOuter ? rights : []) await emit(undefined, right)
  })
}

/** One input of an interval join. A partner's time minus a value's time is between `lower` and `upper`. */
type Side = { lower: number; upper: number; outer: boolean }

/** A value of an interval join, with the stamps of its pairs and of its unmatched result. */
type Kept = Item & { side: Side; pairs: Map<Kept, Stamp | undefined>; unmatched?: Stamp }

function intervalJoin({ leftOuter, rightOuter, lowerMs, upperMs }: Join, host: Host): Keyed {
  const left: Side = { lower: Number(lowerMs), upper: Number(upperMs), outer: leftOuter }
  const right: Side = { lower: -left.upper, upper: -left.lower, outer: rightOuter }
  const values = new Set<Kept>()
  const untilFinal = host.strict || host.takesProvisional // a value then stays at least until its own time
  const endOf = ({ time, side }: Kept) => time + Math.max(side.upper, 0)
  const expiryOf = (item: Kept) => (untilFinal ? endOf(item) : item.time + item.side.upper)
  const emit = (item: Kept, partner: Kept | undefined, time: number, label?: Label) =>
    host.put(item.side === left ? pairOf(item, partner, time, label) : pairOf(partner, item, time, label))

  async function emitUnmatched(item: Kept): Promise<void> {
    if (!item.side.outer || !values.has(item) || item.pairs.size || item.unmatched) return
    item.unmatched = { replaces: [] }
    await emit(item, undefined, endOf(item), { stamp: item.unmatched, revision: false })
  }

  /**
   * Schedules the unmatched result of a value. If the value is behind the watermark, its partner is probably in the same
   * backlog, so the value waits as if its time were the current watermark.
   */
  function awaitPartner(item: Kept, promptly: boolean): void {
    const due = expiryOf(item)
    const time = due > host.now() || promptly || host.strict ? due : host.now() + Math.max(item.side.upper, 1)
    host.at(time, "event", () => emitUnmatched(item), host.strict && !promptly)
  }

  async function emitPair(arrived: Kept, other: Kept): Promise<void> {
    const { unmatched } = other
    const stamp = unmatched || arrived.label?.stamp || other.label?.stamp ? { replaces: unmatched ? [unmatched] : [] } : undefined
    arrived.pairs.set(other, stamp)
    other.pairs.set(arrived, stamp)
    other.unmatched = undefined
    await emit(arrived, other, Math.max(arrived.time, other.time), stamp && { stamp, revision: !!arrived.label?.revision })
    withdraw(unmatched)
  }

  async function take(record: Item, argument: number): Promise<void> {
    const side = argument ? right : left
    const item: Kept = { ...record, side, pairs: new Map() }
    if (isLateRevision(item) || (host.strict ? item.time < host.now("data") : endOf(item) <= host.now("data"))) return // late
    values.add(item)
    const expire = async () => {
      await emitUnmatched(item)
      values.delete(item)
    }
    host.at(expiryOf(item), "data", expire, host.strict)
    if (side.outer) awaitPartner(item, !!item.label?.stamp)
    const isNear = ({ time }: Kept) => time >= item.time + side.lower && time <= item.time + side.upper
    const partners = [...values].filter((one) => one.side !== side && canMatch(one) && isNear(one) && !isWithdrawn(one))
    for (const other of partners.sort((a, b) => a.time - b.time)) await emitPair(item, other)
  }

  async function settle(): Promise<void> {
    for (const item of values) {
      const lost = [...item.pairs].filter(([other]) => isWithdrawn(item) || isWithdrawn(other))
      for (const [other, stamp] of lost) {
        withdraw(stamp)
        item.pairs.delete(other)
      }
      if (isWithdrawn(item)) {
        withdraw(item.unmatched)
        values.delete(item)
      } else if (lost.length) awaitPartner(item, true)
    }
  }
  return { take, settle }
}

function tableJoin({ leftOuter }: Join, host: Host): Keyed {
  let newest: Item | undefined
  async function take(item: Item, argument: number): Promise<void> {
    if (argument) newest = item
    const row = newest?.value && !isWithdrawn(newest) ? newest : undefined
    if (!argument && (row || leftOuter)) await host.put(pairOf(item, row, item.time, item.label))
  }
  return { take }
}

function asOfJoin({ leftOuter }: Join, host: Host): Keyed {
  const rows: Item[] = []
  const joined = new Map<Item, { row?: Item; stamp: Stamp }>()

  /** Joins a value, unless it has already been joined with the same row. */
  async function emit(item: Item): Promise<void> {
    const older = rows.filter((one) => one.time <= item.time && !isWithdrawn(one)).sort((a, b) => a.time - b.time)
    const [row, before] = [older.at(-1)?.value ? older.at(-1) : undefined, joined.get(item)]
    if (before && before.row === row) return
    const stamp = { replaces: before ? [before.stamp] : [] }
    joined.set(item, { row, stamp })
    if (row || leftOuter) await host.put(pairOf(item, row, item.time, { stamp, revision: !!(before || item.label?.revision) }))
    withdraw(before?.stamp)
  }

  async function take(record: Item, argument: number): Promise<void> {
    const item = { ...record }
    if (isLateRevision(item) || (!argument && item.time <= host.now("data"))) return // late
    if (argument) return void rows.push(item)
    let waits = true
    const first = async () => {
      if (waits && !isWithdrawn(item)) await emit(item)
      waits = false
    }
    // If a value is behind the watermark, the matching row may be in the same backlog, so the value waits until the watermark or
    // data time advances.
    host.at(item.time > host.now() || item.label?.stamp ? item.time : host.now() + 1, "event", first)
    host.at(item.time, "data", () => first())
  }

  async function settle(): Promise<void> {
    for (const [item, { stamp }] of joined) {
      if (isWithdrawn(item)) withdraw(stamp)
      if (isWithdrawn(item) || item.time <= host.now("data")) joined.delete(item)
      else await emit(item)
    }
  }
  return { take, settle }
}
