// What an instance reports about its functions (docs/internals/simple-mode.md, "Reports").
import { inspect } from "node:util"
import type { FunctionReport, Log, Sample } from "./generated/simple.js"
import { Registry } from "./metrics.js"

/** Receives log lines. `console` fits this type, as do most loggers. */
export type Logger = Record<"info" | "warn" | "error", (text: string) => void>

/** The values of `Times.running` that name no function. */
export const [IDLE, CLOSED] = [-1, -2]
/** The sampling interval in ms. A prime number avoids running in step with the timers of user code. */
const SAMPLE_EVERY = 23
const [TEXT_LENGTH, LINE_LENGTH, MAX_LINES] = [1025, 4097, 100]

/** Memory that two threads share: the index of the running function, and the ms spent in each function so far. */
export type Times = { running: Int32Array; busyMs: BigUint64Array }

/**
 * Samples the times of instances until the instances are closed. The sampler runs in the connection's thread, which user code
 * cannot block.
 */
export function startSampler(): (times: Times) => void {
  const all = new Set<Times>()
  let last = Math.round(performance.now())
  const sample = () => {
    const now = Math.round(performance.now())
    for (const times of all) {
      const running = Atomics.load(times.running, 0)
      if (running === CLOSED) all.delete(times)
      else if (running in times.busyMs) Atomics.add(times.busyMs, running, BigInt(now - last))
    }
    last = now
  }
  setInterval(sample, SAMPLE_EVERY).unref()
  return (times) => void all.add(times)
}

/** The times, metrics and samples of one instance. */
export class Probe {
  readonly times: Times
  readonly registry = new Registry()
  /** The number of samples that the current call still wants, by name. Undefined while no peek is active. */
  peeks: Map<string, number> | undefined
  samples: Sample[] = []

  /** A peek at the step's `uid` refers to the step's first function. */
  constructor(
    private readonly names: string[] = [],
    private readonly uid = "",
  ) {
    const shared = (bytes: number) => new SharedArrayBuffer(bytes)
    this.times = { running: new Int32Array(shared(4)).fill(IDLE), busyMs: new BigUint64Array(shared(8 * names.length)) }
  }

  /** Starts a call. */
  begin(peeks: Record<string, number>): void {
    const wanted = Object.entries(peeks)
    this.peeks = wanted.length ? new Map(wanted) : undefined
    this.samples = []
  }

  /** Samples a value that a function has emitted for a row of the call, if a peek wants the sample. */
  sample(index: number, value: unknown, cause: number): void {
    for (const name of new Set([this.names[index] ?? "", index === 0 ? this.uid : ""])) {
      const left = this.peeks?.get(name)
      if (!left) continue
      this.peeks?.set(name, left - 1)
      this.samples.push({ function: name, value: shown(value).slice(0, TEXT_LENGTH), cause: Math.max(cause, 0) })
    }
  }

  /**
   * Returns a report for each function. All metrics go into the first report, because only a step's first function has a context.
   */
  report(instance: number): FunctionReport[] {
    return this.names.map((name, i) => ({
      instance,
      name,
      busyMs: Atomics.load(this.times.busyMs, i),
      metrics: i === 0 ? this.registry.values() : [],
      metricsTruncated: this.registry.truncated,
    }))
  }
}

/** Formats a value as text. Inspecting a value never fails a job. */
function shown(value: unknown): string {
  try {
    return typeof value === "string" ? value : inspect(value, { depth: 5, breakLength: Infinity, compact: true })
  } catch (error) {
    return `(a value that cannot be shown: ${error})`
  }
}

/** Returns a logger that writes to `logger`, and keeps the newest lines in `lines`. */
export function tee(logger: Logger, lines: Log[]): Logger {
  const at = (level: keyof Logger) => (text: string) => {
    const line = { level: level.toUpperCase(), text: shown(text).slice(0, LINE_LENGTH), timeMs: BigInt(Date.now()) }
    if (lines.push(line) > MAX_LINES) lines.shift()
    logger[level](text)
  }
  return { info: at("info"), warn: at("warn"), error: at("error") }
}
