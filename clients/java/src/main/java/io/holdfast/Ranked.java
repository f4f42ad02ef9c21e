package io.holdfast;

import io.holdfast.time.TimeWindow;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A value with its rank in a window.
 *
 * @param rank counts from 1
 * @param revision whether the ranking replaces an earlier ranking of the same window
 */
public record Ranked<T>(int rank, TimeWindow window, T value, boolean revision) {
    /** Builds a result from a value and the fields that the nodes emit with that value. */
    static <T> Ranked<T> of(T value, List<byte[]> fields) {
        long[] numbers = fields.stream().limit(4).mapToLong(field -> Long.parseLong(new String(field, StandardCharsets.UTF_8))).toArray();
        return new Ranked<>((int) numbers[0], new TimeWindow(numbers[1], numbers[2]), value, numbers[3] == 1);
    }
}
