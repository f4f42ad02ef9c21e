package io.holdfast;

import io.holdfast.functions.MapFunction;
import io.holdfast.simple.v1.Aggregate;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;

/**
 * An aggregate that the nodes compute as values arrive, so that a window takes only a few bytes of state however many values it
 * contains. As in SQL, a number that is null is skipped, and the result of a window with only nulls is null.
 */
public final class Aggregation<T, V> {
    final Aggregate kind;
    final TypeInformation<V> type;
    final MapFunction<T, V> number;

    private Aggregation(Aggregate kind, TypeInformation<V> type, MapFunction<T, V> number) {
        this.kind = kind;
        this.type = type;
        this.number = number;
    }

    /** Counts the values. */
    public static <T> Aggregation<T, Long> count() {
        return new Aggregation<>(Aggregate.AGGREGATE_COUNT, Types.LONG, any -> 1L);
    }

    /** Sums a number that is extracted from each value. The number is of the given type. */
    public static <T, V extends Number> Aggregation<T, V> sum(MapFunction<T, V> number, TypeInformation<V> type) {
        return new Aggregation<>(Aggregate.AGGREGATE_SUM, type, number);
    }

    /** Finds the smallest of the numbers that are taken from the values. */
    public static <T, V extends Number> Aggregation<T, V> min(MapFunction<T, V> number, TypeInformation<V> type) {
        return new Aggregation<>(Aggregate.AGGREGATE_MIN, type, number);
    }

    /** Finds the greatest of the numbers that are taken from the values. */
    public static <T, V extends Number> Aggregation<T, V> max(MapFunction<T, V> number, TypeInformation<V> type) {
        return new Aggregation<>(Aggregate.AGGREGATE_MAX, type, number);
    }

    /** Computes the arithmetic mean of the numbers that are taken from the values. */
    public static <T> Aggregation<T, Double> average(MapFunction<T, Double> number) {
        return new Aggregation<>(Aggregate.AGGREGATE_AVERAGE, Types.DOUBLE, number);
    }
}
