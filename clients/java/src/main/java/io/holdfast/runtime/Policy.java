package io.holdfast.runtime;

import io.holdfast.simple.v1.RecordErrors;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * The policy of an operator or a job for records that fail.
 *
 * @param retried the exceptions that cause a retry; empty means all exceptions
 */
public record Policy(RecordErrors declared, List<Class<?>> retried) {
    /**
     * The maximum number of an exception's causes that are examined. A limit is needed because a chain of causes may be cyclic.
     */
    private static final int MOST_CAUSES = 32;

    /** Reports whether this is a retry policy that does not apply to the given exception. */
    boolean declines(Throwable thrown) {
        return !retried.isEmpty() && Stream.iterate(thrown, Objects::nonNull, Throwable::getCause).limit(MOST_CAUSES)
                .noneMatch(cause -> retried.stream().anyMatch(type -> type.isInstance(cause)));
    }
}
