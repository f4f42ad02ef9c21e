import { warnOnce } from "./copies.js"
import type { Buckets, Metric } from "./generated/simple.js"

const [MAX_METRICS, NAME_BYTES, MAX_BOUNDS] = [200, 128, 64]
const DEFAULT_BOUNDS = [-3, -2, -1, 0, 1, 2, 3, 4, 5]
  .flatMap((power) => [1, 2, 5].map((n) => Number(`${n}e${power}`)))
  .concat(1e6)

/** Counts events. */
export interface Counter {
  /** Adds a whole number, by default 1. */
  inc(n?: number): void
  readonly count: number
}

/** Measures the distribution of values. */
export interface Histogram {
  /** Adds a value. It ignores infinities and NaN. */
  update(value: number): void
}

/**
 * Creates the metrics of a function. The metrics appear on the nodes' Prometheus endpoint, in the console and in `holdfast
 * metrics`, and start from zero in each attempt. Asking for a name again returns the same metric.
 *
 * A subtask reports up to 200 metrics, with names and groups of up to 128 bytes. Additional metrics cause a warning and are not
 * reported.
 */
export interface MetricGroup {
  /**
   * Returns a subgroup. The subgroup's name consists of the names of all enclosing groups followed by `names`, joined by dots.
   */
  addGroup(...names: string[]): MetricGroup
  counter(name: string): Counter
  /** Reports the result of `value`, which is called about once a second and cannot read keyed state. */
  gauge(name: string, value: () => number): void
  /**
   * Returns a histogram whose buckets have these upper bounds: by default 0.001, 0.002, 0.005, 0.01 and so on up to a million.
   */
  histogram(name: string, bounds?: number[]): Histogram
}

type Readable = { read(): Pick<Metric, "counter" | "gauge" | "histogram"> }

class Count implements Counter {
  count = 0

  inc(n = 1): void {
    if (!Number.isSafeInteger(n)) throw new RangeError(`a counter accepts only whole numbers, got ${n}`)
    this.count += n
  }

  read() {
    return { counter: BigInt.asIntN(64, BigInt(this.count)) }
  }
}

function gaugeOf(value: () => number): Readable {
  if (typeof value !== "function") throw new TypeError(`a gauge needs a function that returns its value, got ${value}`)
  const read = () => {
    try {
      return { gauge: Number(value()) }
    } catch {
      return { gauge: Number.NaN } // the node leaves it out
    }
  }
  return { read }
}

class Distribution implements Histogram {
  readonly #counts: number[]
  #sum = 0
  #min = Infinity
  #max = -Infinity

  constructor(private readonly bounds: number[]) {
    if (
      bounds.length > MAX_BOUNDS ||
      !bounds.every((bound, i) => Number.isFinite(bound) && bound > (bounds[i - 1] ?? -Infinity))
    ) {
      throw new RangeError(`a histogram needs at most ${MAX_BOUNDS} finite bounds in ascending order, got ${bounds}`)
    }
    this.#counts = Array(bounds.length + 1).fill(0)
  }

  update(value: number): void {
    if (!Number.isFinite(value)) return
    const bucket = this.bounds.findLastIndex((bound) => bound < value) + 1
    this.#counts[bucket] = (this.#counts[bucket] ?? 0) + 1
    this.#sum += value
    this.#min = Math.min(this.#min, value)
    this.#max = Math.max(this.#max, value)
  }

  read(): { histogram: Buckets } {
    const [min, max] = this.#min <= this.#max ? [this.#min, this.#max] : [0, 0]
    return { histogram: { bounds: this.bounds, counts: this.#counts.map(BigInt), sum: this.#sum, min, max } }
  }
}

/** The metrics of an instance. */
export class Registry {
  readonly #all = new Map<string, { group: string; name: string; metric: Readable }>()
  truncated = false

  group(...path: string[]): MetricGroup {
    const group = path.join(".")
    return {
      addGroup: (...names) => this.group(...path, ...names),
      counter: (name) => this.#get("counter", group, name, () => new Count()),
      gauge: (name, value) => void this.#get("gauge", group, name, () => gaugeOf(value)),
      histogram: (name, bounds = DEFAULT_BOUNDS) => this.#get("histogram", group, name, () => new Distribution([...bounds])),
    }
  }

  values(): Metric[] {
    return [...this.#all.values()].map(({ group, name, metric }) => ({ group, name, ...metric.read() }))
  }

  /** Returns the metric with this name, creating it if necessary. A metric beyond the limits works, but is not kept. */
  #get<M extends Readable>(kind: string, group: string, name: string, make: () => M): M {
    const id = `${kind} ${group.length} ${group} ${name}`
    const known = this.#all.get(id)
    if (known) return known.metric as M
    const metric = make()
    if (this.#all.size < MAX_METRICS && [group, name].every((text) => Buffer.byteLength(text) <= NAME_BYTES)) {
      this.#all.set(id, { group, name, metric })
    } else {
      this.truncated = true
      warnOnce(
        `some metrics are not reported: a subtask may have ${MAX_METRICS}, with names and groups of up to ${NAME_BYTES} bytes`,
      )
    }
    return metric
  }
}
