package io.holdfast.metrics;

/**
 * Creates the metrics of a function. The metrics appear on the nodes' Prometheus endpoint, in the console and in {@code holdfast
 * metrics}, and start from zero in each attempt. Asking for a name again returns the same metric.
 *
 * <p>A subtask reports up to 200 metrics, with names and groups of up to 128 bytes. Further ones cause a warning, and are not reported.
 */
public interface MetricGroup {
    /**
     * Returns a subgroup. The subgroup's name consists of the names of all enclosing groups followed by {@code name}, joined by
     * dots.
     */
    MetricGroup addGroup(String name);

    /** Returns the subgroup {@code key.value}. */
    default MetricGroup addGroup(String key, String value) {
        return addGroup(key).addGroup(value);
    }

    /** Returns a counter. */
    Counter counter(String name);

    /** Registers a gauge so that its values are reported, and returns the gauge. */
    <T, G extends Gauge<T>> G gauge(String name, G gauge);

    /** Returns a histogram whose buckets have these upper bounds: by default 0.001, 0.002, 0.005, 0.01 and so on up to a million. */
    Histogram histogram(String name, double... bounds);
}
