// Joins for the test helper. They keep every record, and produce the same results as a node.
import { type Join, JoinKind, type WindowAssigner } from "./generated/simple.js"
import { isWithdrawn, type Label, type Stamp, withdraw } from "./testlabels.js"
import { type Host, type Item, inOrder, type Keyed, panes } from "./testwindows.js"

const isLateRevision = ({ label }: Item) => !!label?.revision && !label.stamp
const pairOf = (left: Item, right: Item | undefined, time: number, label?: Label): Item => ({
  ...left,
  right: right?.value ?? null,
  time,
  label,
})

export function join(how: Join, host: Host): Keyed {
  if (how.kind === JoinKind.WINDOW) return windowJoin(how, host)
  if (how.kind === JoinKind.INTERVAL) return intervalJoin(how, host)
  return how.kind === JoinKind.TABLE ? tableJoin(how, host) : asOfJoin(how, host)
}

function windowJoin({ assigner, leftOuter, allowedLatenessMs }: Join, host: Host): Keyed {
  return panes(assigner as WindowAssigner, Number(allowedLatenessMs), host, async ({ end, sides }, label) => {
    const rights = inOrder(sides[1], host)
    for (const left of inOrder(sides[0], host)) {
      for (const right of rights.length || !leftOuter ? rights : [undefined]) await host.put(pairOf(left, right, end - 1, label))
    }
  })
}

/** A value of an interval join. A left value has the stamps of its pairs and of its unmatched result. */
type Kept = Item & { pairs: Map<Kept, Stamp | undefined>; alone?: Stamp }

function intervalJoin({ leftOuter, lowerMs, upperMs }: Join, host: Host): Keyed {
  const [lefts, rights, lower, upper] = [new Set<Kept>(), new Set<Kept>(), Number(lowerMs), Number(upperMs)]
  const untilFinal = host.strict || host.takesProvisional // a value then stays at least until its own time

  async function emitAlone(left: Kept): Promise<void> {
    if (!leftOuter || !lefts.has(left) || left.pairs.size || left.alone) return
    left.alone = { replaces: [] }
    await host.put(pairOf(left, undefined, left.time + Math.max(upper, 0), { stamp: left.alone, revision: false }))
  }

  /**
   * Schedules the unmatched result of a left value. If the value is behind the watermark, its partner is probably in the same
   * backlog, so the value waits as if its time were the current watermark.
   */
  function awaitPartner(left: Kept, promptly: boolean): void {
    const due = left.time + (untilFinal ? Math.max(upper, 0) : upper)
    const time = due > host.now() || promptly || host.strict ? due : host.now() + Math.max(upper, 1)
    host.at(time, "event", () => emitAlone(left), host.strict && !promptly)
  }

  async function emitPair(left: Kept, right: Kept, revision: boolean): Promise<void> {
    const { alone } = left
    const stamp = alone || left.label?.stamp || right.label?.stamp ? { replaces: alone ? [alone] : [] } : undefined
    left.pairs.set(right, stamp)
    left.alone = undefined
    await host.put(pairOf(left, right, Math.max(left.time, right.time), stamp && { stamp, revision }))
    withdraw(alone)
  }

  async function take(record: Item, argument: number): Promise<void> {
    const item: Kept = { ...record, pairs: new Map() }
    const lastPartner = item.time + (argument ? -lower : upper)
    const until = Math.max(item.time, lastPartner)
    if (isLateRevision(item) || (host.strict ? item.time < host.now("data") : until <= host.now("data"))) return // late
    const [mine, others] = argument ? [rights, lefts] : [lefts, rights]
    mine.add(item)
    const giveUp = async () => {
      await emitAlone(item)
      mine.delete(item)
    }
    host.at(untilFinal ? until : lastPartner, "data", giveUp, host.strict)
    if (!argument) awaitPartner(item, !!item.label?.stamp)
    for (const other of [...others].filter((one) => !isWithdrawn(one)).sort((a, b) => a.time - b.time)) {
      const [left, right] = argument ? [other, item] : [item, other]
      const near = right.time >= left.time + lower && right.time <= left.time + upper
      if (near) await emitPair(left, right, !!item.label?.revision)
    }
  }

  async function settle(): Promise<void> {
    for (const left of lefts) {
      const lost = [...left.pairs].filter(([right]) => isWithdrawn(left) || isWithdrawn(right))
      for (const [right, stamp] of lost) {
        withdraw(stamp)
        left.pairs.delete(right)
      }
      if (isWithdrawn(left)) {
        withdraw(left.alone)
        lefts.delete(left)
      } else if (lost.length) awaitPartner(left, true)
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
