package io.holdfast.connectors;

import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * A batch of output whose checkpoint has completed. A redelivered batch has the same id and values.
 *
 * @param id identifies the batch uniquely, so it can be an idempotency key
 * @param sink names a sequence of batches. A restore, a new version and a rescale each start a new sequence
 * @param position increases within a sequence. To recognize repeated batches, store the position and {@code sink} in the
 *     transaction that writes the values
 * @param timestamps the event time of each value, in ms since 1970
 * @param valueIds for each value, an id that no other value has
 * @param rejections the reasons given to {@link #reject}, by the index of the value
 */
public record Committed<T>(String id, String sink, long position, List<T> values, List<Long> timestamps, List<String> valueIds,
        Map<Integer, String> rejections) {
    /**
     * Reports that the target will never accept a value, so that the job's policy for failed records applies. Any thread may call
     * this method.
     */
    public void reject(int index, String reason) {
        rejections.put(Objects.checkIndex(index, values.size()), reason == null || reason.isEmpty() ? "no reason was given" : reason);
    }
}
