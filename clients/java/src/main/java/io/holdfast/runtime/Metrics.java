package io.holdfast.runtime;

import io.holdfast.metrics.*;
import io.holdfast.simple.v1.Buckets;
import io.holdfast.simple.v1.FunctionReport;
import io.holdfast.simple.v1.Metric;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;

/** The metrics of one function in one attempt. */
final class Metrics {
    private static final int MAX_METRICS = 200;
    private static final int NAME_BYTES = 128;
    private static final int MAX_BOUNDS = 64;
    private static final double[] DEFAULT_BOUNDS = {
        .001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5, 5e5, 1e6,
    };

    private record Name(Class<?> kind, String group, String name) {}

    private interface Readable {
        Metric.Builder read();
    }

    private record Count(LongAdder sum) implements Counter, Readable {
        @Override
        public void inc(long n) {
            sum.add(n);
        }

        @Override
        public long getCount() {
            return sum.sum();
        }

        @Override
        public Metric.Builder read() {
            return Metric.newBuilder().setCounter(getCount());
        }
    }

    /** Reads a gauge. The node omits a gauge whose value is NaN. */
    private record Reading(Gauge<?> gauge) implements Readable {
        @Override
        public Metric.Builder read() {
            try {
                Object value = gauge.getValue();
                return Metric.newBuilder().setGauge(value instanceof Boolean on ? on ? 1 : 0 : ((Number) value).doubleValue());
            } catch (RuntimeException e) {
                return Metric.newBuilder().setGauge(Double.NaN);
            }
        }
    }

    private static final class Distribution implements Histogram, Readable {
        private final double[] bounds;
        private final long[] counts;
        private final DoubleSummaryStatistics summary = new DoubleSummaryStatistics();

        Distribution(double[] bounds) {
            for (int i = 0; i < bounds.length; i++) {
                if (i == MAX_BOUNDS || !Double.isFinite(bounds[i]) || i > 0 && bounds[i] <= bounds[i - 1]) {
                    throw new IllegalArgumentException("a histogram needs at most " + MAX_BOUNDS
                            + " finite bounds in ascending order, got " + Arrays.toString(bounds));
                }
            }
            this.bounds = bounds.clone();
            counts = new long[bounds.length + 1];
        }

        @Override
        public synchronized void update(double value) {
            if (Double.isFinite(value)) {
                int found = Arrays.binarySearch(bounds, value);
                counts[found >= 0 ? found : -found - 1]++;
                summary.accept(value);
            }
        }

        @Override
        public synchronized long getCount() {
            return summary.getCount();
        }

        @Override
        public synchronized Metric.Builder read() {
            Buckets.Builder buckets = Buckets.newBuilder().setSum(summary.getSum());
            Arrays.stream(bounds).forEach(buckets::addBounds);
            Arrays.stream(counts).forEach(buckets::addCounts);
            return Metric.newBuilder().setHistogram(getCount() == 0 ? buckets : buckets.setMin(summary.getMin()).setMax(summary.getMax()));
        }
    }

    private record Group(Metrics metrics, String path) implements MetricGroup {
        @Override
        public MetricGroup addGroup(String name) {
            return new Group(metrics, (path.isEmpty() ? "" : path + ".") + name);
        }

        @Override
        public Counter counter(String name) {
            return metrics.get(Count.class, path, name, () -> new Count(new LongAdder()));
        }

        @Override
        public <T, G extends Gauge<T>> G gauge(String name, G gauge) {
            metrics.get(Reading.class, path, name, () -> new Reading(gauge));
            return gauge;
        }

        @Override
        public Histogram histogram(String name, double... bounds) {
            return metrics.get(Distribution.class, path, name, () -> new Distribution(bounds.length == 0 ? DEFAULT_BOUNDS : bounds));
        }
    }

    final MetricGroup root = new Group(this, "");
    private final Map<Name, Readable> all = new ConcurrentHashMap<>();
    private final AtomicInteger ofTask;
    private volatile boolean truncated;

    /** Creates an empty set of metrics. {@code ofTask} counts the metrics of all functions of the task. */
    Metrics(AtomicInteger ofTask) {
        this.ofTask = ofTask;
    }

    /**
     * Returns the metric with the given name, and creates it if necessary. A metric beyond the limits works, but is not reported.
     */
    private <M extends Readable> M get(Class<M> kind, String group, String name, Supplier<M> make) {
        Readable kept = all.computeIfAbsent(new Name(kind, group, name), any -> admits(group, name) ? make.get() : null);
        return kept != null ? kind.cast(kept) : make.get();
    }

    private boolean admits(String group, String name) {
        if (fits(group) && fits(name) && ofTask.getAndUpdate(n -> Math.min(n + 1, MAX_METRICS)) < MAX_METRICS) {
            return true;
        }
        truncated = true;
        Warnings.once("some metrics are not reported: a subtask may have " + MAX_METRICS + ", with names and groups of up to "
                + NAME_BYTES + " bytes. Do not make names from keys or values");
        return false;
    }

    private static boolean fits(String name) {
        return name.getBytes(StandardCharsets.UTF_8).length <= NAME_BYTES;
    }

    /** Returns a report with the current values. It calls the gauges. */
    FunctionReport.Builder report() {
        FunctionReport.Builder report = FunctionReport.newBuilder().setMetricsTruncated(truncated);
        all.forEach((name, metric) -> report.addMetrics(metric.read().setGroup(name.group).setName(name.name)));
        return report;
    }
}
