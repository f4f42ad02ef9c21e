// The default uids of operators that have state or positions.
import { Aggregate, type DeepPartial, JoinKind, type Step, type WindowAssigner } from "./generated/simple.js"

/** A step as the program has declared it. `unnamed` is set if its uid is the default for its kind. */
type Declared = DeepPartial<Step> & { uid: string; unnamed?: boolean }

const UNITS = Object.entries({ d: 86_400_000n, h: 3_600_000n, min: 60_000n, s: 1000n, ms: 1n })
const LONGEST_SUFFIX = 60

function length(given: bigint | number | string = 0): string | undefined {
  const ms = BigInt(given)
  const unit = UNITS.find(([, size]) => ms % size === 0n)
  return ms && unit ? `${ms / unit[1]}${unit[0]}` : undefined
}

function windows({ sizeMs, slideMs, gapMs, months, count }: DeepPartial<WindowAssigner> = {}): unknown[] {
  return [length(sizeMs), length(slideMs), gapMs && `gap-${length(gapMs)}`, months && `${months}mo`, count]
}

/** Returns what tells a step from others of its kind, whatever their order in the program. */
function traits(step: Declared): unknown[] {
  const { window, join, builtIn, kafkaSource, kafkaSink, connectorSource, connectorSink } = step
  if (window) return [...windows(window.assigner), window.aggregateKind ?? Aggregate[window.aggregate ?? 0]]
  if (join) return [join.rightOuter ? "full" : join.leftOuter && "left", JoinKind[join.kind ?? 0], ...windows(join.assigner)]
  if (builtIn) return windows(builtIn.assigner)
  if (step.function) return [[...(step.function.states ?? []), ...(step.function.operatorStates ?? [])][0]?.name]
  const place = (kafkaSource ?? kafkaSink)?.topics?.[0] ?? connectorSource?.paths?.[0] ?? connectorSink?.target
  return [place?.split("/").findLast((name) => name && !/[*?]/.test(name))]
}

function described(step: Declared): string {
  const words = traits(step).filter(Boolean).join("-").toLowerCase()
  const suffix = words.replace(/[^a-z0-9]+/g, "-").slice(0, LONGEST_SUFFIX)
  return suffix ? `${step.uid}-${suffix}` : step.uid
}

/**
 * Returns the uid of each step. The first step of a kind that has no uid gets the default, such as `window`. Further ones are named
 * after what they do, such as `window-1d-count`. Steps that only their order would tell apart are refused, because a change of that
 * order would swap their states.
 */
export function uidsOf(steps: Declared[]): string[] {
  const [taken, descriptions] = [new Set<string>(), new Set<string>()]
  const twice = (uid: string) =>
    new TypeError(`two operators have the uid "${uid}": give each its own with the option uid, such as { uid: "${uid}-2" }`)
  for (const { uid } of steps.filter((step) => !step.unnamed)) {
    if (taken.has(uid)) throw twice(uid)
    taken.add(uid)
  }
  return steps.map((step) => {
    if (!step.unnamed) return step.uid
    const description = described(step)
    const uid = taken.has(step.uid) ? description : step.uid
    if (taken.has(uid) || descriptions.has(description)) throw twice(step.uid)
    taken.add(uid)
    descriptions.add(description)
    return uid
  })
}
