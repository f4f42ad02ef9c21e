import { duration } from "./codecs.js"
import { fileSink } from "./files.js"
import type { DeepPartial, RecordErrors } from "./generated/simple.js"
import { kafkaSink } from "./kafka.js"
import type { RecordErrorAction } from "./options.js"

/** Converts a policy for failed records to the form that the nodes expect. */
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
