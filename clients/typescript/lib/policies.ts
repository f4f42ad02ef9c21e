import type { RecordErrorAction, RetryOptions } from "./options.js"

/** Undoes what the record did, waits, and tries it again: for the outage of a database or a service. It is never skipped. */
export const retry = (options: RetryOptions = {}): RecordErrorAction => ({ retry: options })

export const retryOf = (action?: RecordErrorAction) =>
  typeof action === "object" && "retry" in action ? action.retry : undefined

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
