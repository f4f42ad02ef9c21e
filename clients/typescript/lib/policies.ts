import { duration } from "./codecs.js"
import { type FileSinkOptions, fileSink } from "./files.js"
import type { DeepPartial, RecordErrors } from "./generated/simple.js"
import { type KafkaSinkOptions, kafkaSink } from "./kafka.js"
import type { UntypedRow } from "./rows.js"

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

/** Undoes what the record did, waits, and tries it again: for the outage of a database or a service. It is never skipped. */
export const retry = (options: RetryOptions = {}): RecordErrorAction => ({ retry: options })

export const retryOf = (action?: RecordErrorAction) =>
  typeof action === "object" && "retry" in action ? action.retry : undefined

export function recordErrors(action?: RecordErrorAction): DeepPartial<RecordErrors> | undefined {
  if (typeof action !== "object") return action && { action }
  if ("path" in action) return { action: "dead-letter", deadLetterRows: fileSink(action) }
  if (!("retry" in action)) return { action: "dead-letter", deadLetters: kafkaSink(action) }
  const { initialBackoff, maxBackoff, timeout } = action.retry
  return {
    action: "retry",
    initialBackoffMs: duration(initialBackoff),
    maxBackoffMs: duration(maxBackoff),
    timeoutMs: duration(timeout),
  }
}

/** A row does not fit the type of its source, so no retry or restart can help (rule S23). */
export class UnreadableRow extends TypeError {}

/** Reports whether a policy is a retry that is not meant for this error. A test that throws counts as no. */
export function declines(action: RecordErrorAction | undefined, error: unknown): boolean {
  try {
    return !(retryOf(action)?.if?.(error) ?? true)
  } catch {
    return true
  }
}
