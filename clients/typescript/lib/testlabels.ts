// Provisional results in the test helper. No withdrawals are sent: a step that keeps a value checks the value's stamp instead.
import { JoinKind, type Step } from "./generated/simple.js"

/** Identifies a result that may be withdrawn. Everything that stateless functions derive from the result has the same stamp. */
export interface Stamp {
  withdrawn?: boolean
  /** Whether the result is within the allowed lateness, so that append-only sinks accept it immediately. */
  requested?: boolean
  /** The results that this one replaces. */
  replaces: Stamp[]
}

/** Marks a value as derived from a provisional or revised result. */
export interface Label {
  stamp?: Stamp
  revision: boolean
}

export const isWithdrawn = ({ label }: { label?: Label }) => !!label?.stamp?.withdrawn

/** Returns the label for a value that can no longer be withdrawn. */
export const unstamped = (label?: Label): Label | undefined => label && { revision: label.revision }

export function withdraw(stamp?: Stamp): void {
  if (stamp) stamp.withdrawn = true
}

/** Reports whether a step is a function whose output keeps the stamps of its input. */
export function isStateless({ function: f, inputs }: Step): boolean {
  return !!f && !f.operatorStates.length && !f.snapshots && !f.capacity && !inputs.some((input) => input.keyType)
}

/** How long, in ms, a step's inputs and results may still change after data time has passed their timestamps. */
export interface Lags {
  lag: number
  ownLag: number
  /** Whether an input can have provisional values. */
  takesProvisional: boolean
}

/** Computes the lags of all steps, as a node does. */
export function lagsOf(steps: Step[], strict: boolean): Lags[] {
  const found: (Lags & { provisional: boolean })[] = []
  for (const step of steps) {
    const { join, window } = step
    const inputs = step.inputs.filter((input) => join?.kind !== JoinKind.TABLE || !input.argument)
    const before = inputs.flatMap((input) => found[input.step] ?? [])
    const takes = inputs.some((input) => found[input.step]?.provisional && !(steps[input.step]?.window && input.output))
    const by = window?.assigner ?? join?.assigner
    const byEventTime = !!by && !by.count && !by.processingTime
    const makes = byEventTime || join?.kind === JoinKind.TABLE_AS_OF || (join?.kind === JoinKind.INTERVAL && join.leftOuter)
    // A value that comes right after a session's last millisecond still joins the session.
    const grace = byEventTime && by.gapMs && (!strict || takes) ? 1 : 0
    found.push({
      lag: Math.max(0, ...before.map(({ lag, ownLag }) => lag + ownLag)),
      ownLag: Number((window ?? join)?.allowedLatenessMs ?? 0) + grace,
      takesProvisional: takes,
      provisional: makes || (takes && (isStateless(step) || (!!join && !by))),
    })
  }
  return found
}

const UNITS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** Returns the longest time in ms that a step holds provisional values, or undefined if it holds none. */
export function longestWaitOf({ final, connectorSink }: Step, settings: Record<string, string>): number | undefined {
  if (final) return Number(final.longestWaitMs) || Infinity
  if (!connectorSink || connectorSink.connector === "program" || connectorSink.properties.key) return undefined
  const [, count = "5", unit = "m"] = /^\s*(\d+)\s*(ms|milli|[smhd]|$)/.exec(settings["pipeline.max-idle-lag"] ?? "") ?? []
  return Number(count) * (UNITS[unit] ?? 1)
}
