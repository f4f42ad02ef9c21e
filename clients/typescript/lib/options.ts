// The options of operators and of sinks. The two kinds of options refer to each other, because an operator can send its failed
// records to a sink.
import type { Properties, SinkFormat } from "./formats.js"
import type { UntypedRow } from "./rows.js"

/** The options that every operator accepts. */
export interface OperatorOptions {
  /**
   * The id under which state and positions are stored. It must stay the same from one version of a program to the next. The default
   * is the kind of operator, such as `window`. Further operators of that kind are named after what they do: `window-1d-count`.
   */
  uid?: string
  parallelism?: number
  /** The number of key groups. */
  maxParallelism?: number
  /** Starts a new chain at this operator, whose subtasks then run concurrently with the operators before it. */
  startNewChain?: boolean
  /** What happens when this operator's code throws. It overrides the job's policy. */
  onRecordError?: RecordErrorAction
}

/**
 * Configures how a record is retried; times are in ms. Omitted options come from the keys `execution.record-errors.retry.*`.
 */
export interface RetryOptions {
  /** The first delay; 100 by default. It doubles with each retry. */
  initialBackoff?: number
  /** The longest delay; 10000 by default. */
  maxBackoff?: number
  /** How long a record may keep failing before the job restarts; 5 minutes by default. */
  timeout?: number
  /** Selects the errors that are retried. The job's policy applies to all others. */
  if?(error: unknown): boolean
}

/**
 * What happens when a function throws: the job restarts, or the record is skipped, retried, or kept as a dead letter in this
 * topic or directory. The same applies to window results, joined pairs and timers.
 */
export type RecordErrorAction = "fail" | "skip" | { retry: RetryOptions } | KafkaSinkOptions | FileSinkOptions<UntypedRow>

/** How the nodes reach Kafka. The program itself does not connect to Kafka. */
export interface KafkaOptions extends OperatorOptions {
  bootstrapServers: string
  /** Kafka properties from docs/reference/kafka.md, such as `security.protocol`. */
  properties?: Record<string, string>
}

/** Where a sink writes. */
export interface KafkaSinkOptions extends KafkaOptions {
  /** The topics. A record without a topic goes to the first one. With exactly-once, records may name only these topics. */
  topics: string | string[]
  /** The default is the job's guarantee, usually `exactly-once`. All but `none` need checkpoints. */
  guarantee?: "none" | "at-least-once" | "exactly-once"
}

/** A path, relative to the working directory, or a URL such as `s3://lake/orders`. It must be below `connector.allowed-roots`. */
export type Path = string | URL

/** Where and when a sink writes files (docs/guides/files.md). */
export interface FileSinkOptions<T> extends OperatorOptions {
  /** The directory. */
  path: Path
  format: SinkFormat<T>
  /** Creates subdirectories by columns or by functions of time: `["country", "hour(at)"]`. */
  partitionBy?: string | string[]
  /** The longest time that rows wait to be written to a file, in ms or as a string such as `"5 min"` (the default). */
  rollover?: number | string
  /** Rows are written once they reach this size, in bytes or as a string such as `"128 mb"` (the default). */
  fileSize?: number | string
  properties?: Properties
}
