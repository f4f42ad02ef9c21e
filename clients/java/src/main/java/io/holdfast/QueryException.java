package io.holdfast;

import java.io.IOException;

/** Thrown when a node refuses a query, or when no node answers in time. */
public final class QueryException extends IOException {
    private final String reason;

    public QueryException(String reason, String message) {
        super(reason + ": " + message);
        this.reason = reason;
    }

    /** Returns a reason from docs/reference/errors.md such as {@code STATE_NOT_FOUND}, or else the name of a gRPC status. */
    public String getReason() {
        return reason;
    }
}
