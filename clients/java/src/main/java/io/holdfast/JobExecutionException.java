package io.holdfast;

import io.holdfast.simple.v1.End;

/**
 * Thrown when the program ends before its job has finished. If the exception escapes {@code main}, the process exits with {@link
 * #getExitStatus}.
 */
public final class JobExecutionException extends Exception {
    private final int exitStatus;
    private final String reason;

    JobExecutionException(End end) {
        super(end.getMessage());
        exitStatus = end.getExitStatus();
        reason = end.getReason();
    }

    /** Returns 78 if the job was refused and would be refused again, and otherwise 1. */
    public int getExitStatus() {
        return exitStatus;
    }

    /** Returns a reason from docs/reference/errors.md, or STOPPED after a signal or {@code stop}. It may be empty. */
    public String getReason() {
        return reason;
    }
}
