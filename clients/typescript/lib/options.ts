// The options of operators and of sinks. They refer to each other, because an operator can send its failed records to a sink.
import type { Properties, SinkFormat } from "./formats.js"
import type { UntypedRow } from "./rows.js"

/** The options that every operator accepts. */
export interface OperatorOptions {
  /** The id under which state and positions are stored. It must stay the same from one version of a program to the next. */
  uid?: string
  parallelism?: number
  /** The number of key groups. */
  maxParallelism?: number
  /** What happens when this operator's code throws. It overrides the job's policy. */
  onRecordError?: RecordErrorAction
}

/**
 * Says how a record is retried; times are in ms. Any that are left out come from the keys `execution.record-errors.retry.*`.
 */
export interface RetryOptions {
  /** The first wait, 100 by default. Each further one is twice as long. */
  initialBackoff?: number
  /** The longest wait, 10000 by default. */
  maxBackoff?: number
  /** How long a record may fail until the job restarts, 5 minutes by default. */
  timeout?: number
  /** Chooses the errors after which to try again. For others the policy of the job applies. */
  if?(error: unknown): boolean
}

/**
 * What happens when a function throws: the job restarts, or the record is skipped, retried, or kept as a dead letter in this
 * topic or directory. The same holds for the result of a window, the pair of a join and a timer.
 */
export type RecordErrorAction = "fail" | "skip" | { retry: RetryOptions } | KafkaSinkOptions | FileSinkOptions<UntypedRow>

/** How the nodes reach Kafka: they connect to it, and the program does not. */
export interface KafkaOptions extends OperatorOptions {
  bootstrapServers: string
  /** Kafka properties from docs/kafka.md, such as `security.protocol`. */
  properties?: Record<string, string>
}

/** Where a sink writes. */
export interface KafkaSinkOptions extends KafkaOptions {
  /** The topics. Records that name none go to the first. With exactly-once, records may name only these. */
  topics: string | string[]
  /** The default is `none`. The others need checkpoints. */
  guarantee?: "none" | "at-least-once" | "exactly-once"
}

/** A path, relative to the working directory, or a URL such as `s3://lake/orders`. It must be below `connector.allowed-roots`. */
export type Path = string | URL

/** Where and when a sink writes files (docs/files.md). */
export interface FileSinkOptions<T> extends OperatorOptions {
  /** The directory. */
  path: Path
  format: SinkFormat<T>
  /** Makes subdirectories for columns or functions of time: `["country", "hour(at)"]`. */
  partitionBy?: string | string[]
  /** How long rows wait for their file at most, in ms or as in `"5 min"`, which is the default. */
  rollover?: number | string
  /** Rows are written once they make this size, in bytes or as in `"128 mb"`, which is the default. */
  fileSize?: number | string
  properties?: Properties
}
