import type { RecordErrorAction, RetryOptions } from "./options.js"

/**
 * Undoes the record's effects, waits, and retries the record. Use this policy to outlast the outage of a database or a service.
 * The record is never skipped.
 */
export const retry = (options: RetryOptions = {}): RecordErrorAction => ({ retry: options })

export const retryOf = (action?: RecordErrorAction) =>
  typeof action === "object" && "retry" in action ? action.retry : undefined

/** Thrown when a row does not fit its source's type, so that no retry or restart can help (rule S23). */
export class UnreadableRow extends TypeError {}

/**
 * Reports whether a policy is a retry policy that does not apply to this error. A predicate that throws counts as returning
 * false.
 */
export function declines(action: RecordErrorAction | undefined, error: unknown): boolean {
  try {
    return !(retryOf(action)?.if?.(error) ?? true)
  } catch {
    return true
  }
}
