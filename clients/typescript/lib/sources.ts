import { duration, instant, string, structured } from "./codecs.js"
import { type Codec, column } from "./columns.js"
import { behind, type OperatorOptions, placed, Tap, Vertex } from "./graph.js"
import { type KafkaMessage, type KafkaSourceOptions, kafkaSource, message } from "./kafka.js"
import { Stream, valuesOf } from "./stream.js"

/** Says how a source derives event time; durations are in ms. docs/time.md explains them. */
export interface EventTime<T> {
  /** The time of a value; by default that of its Kafka record. */
  timestamp?(value: T): number | Date
  /** By how much records may be out of order; 5000 by default. */
  outOfOrderness?: number
  /**
   * How long a partition must be without records before it stops holding back time; 5000 by default, and forever in strict
   * time.
   */
  idle?: number
  /**
   * How long all partitions must be idle before time continues by the clock; 10000 by default, and forever in strict time.
   */
  quiet?: number | "never"
  /** Sources of a group wait for each other. */
  alignment?: { group: string; maxDrift: number }
}

function watermarks({ outOfOrderness = 5000, idle, quiet, alignment }: EventTime<never>) {
  const silence = quiet === "never" ? { neverQuiet: true } : { quietMs: duration(quiet) }
  const aligned = { alignmentGroup: alignment?.group, maxDriftMs: duration(alignment?.maxDrift) }
  return { outOfOrdernessMs: duration(outOfOrderness), idleMs: duration(idle), ...silence, ...aligned }
}

function timed<T>(values: Tap<T>, { timestamp }: EventTime<T> = {}): Stream<T> {
  const next = timestamp ? new Tap<T>(values.vertex, values.given) : values
  if (timestamp) {
    next.handsOver = values.handsOver
    values.vertex.step.function = { assignsTimestamps: true }
    values.add((value, at) => {
      at.assigned = instant(timestamp(value))
      return next.put(value, at)
    })
  }
  return new Stream([next], values.given as Codec<T> | undefined)
}

/**
 * Returns the records of Kafka topics, which the nodes read. Values are strings, unless `format` gives a codec, or a
 * function of the whole record that may return undefined to drop it.
 */
export function fromKafka<T = string>(
  options: KafkaSourceOptions & {
    format?: Codec<T> | ((message: KafkaMessage) => T | undefined | Promise<T | undefined>)
    eventTime?: EventTime<NoInfer<T>>
  },
): Stream<NoInfer<T>> {
  const { format = string as Codec<T>, eventTime } = options
  const source = { ...kafkaSource(options, typeof format === "function"), watermarks: eventTime && watermarks(eventTime) }
  const vertex = new Vertex({ ...placed(options, "source"), kafkaSource: source }, [])
  if (typeof format !== "function") return timed(valuesOf(vertex, format), eventTime)
  const values = behind<T>(vertex, (at, tap) => tap.putResult(format(message(at)), at))
  values.handsOver = false // the function may keep what it returns
  return timed(values, eventTime)
}

/** A source of these values, which ends after them. It needs no Kafka. They travel in the plan, so they take less than 4 MiB. */
export function fromValues<T>(
  values: T[],
  options: Pick<OperatorOptions, "uid"> & { format?: Codec<T>; eventTime?: EventTime<T> } = {},
): Stream<T> {
  const { format = structured<T>(), eventTime } = options
  const records = { count: values.length, values: column(values.map((value) => format.encode(value))) }
  const givenSource = { records, watermarks: eventTime && watermarks(eventTime) }
  return timed(valuesOf(new Vertex({ ...placed({ ...options, parallelism: 1 }, "source"), givenSource }, []), format), eventTime)
}
