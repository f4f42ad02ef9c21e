package io.holdfast.functions;

import java.util.Collection;
import java.util.function.Predicate;

/** The usual conditions for {@link AsyncRetryStrategies}. */
public final class RetryPredicates {
    public static final Predicate<Collection<?>> EMPTY_RESULT_PREDICATE = Collection::isEmpty;
    public static final Predicate<Throwable> HAS_EXCEPTION_PREDICATE = error -> true;

    private RetryPredicates() {}
}
