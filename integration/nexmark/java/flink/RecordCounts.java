import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Metric;
import org.apache.flink.metrics.MetricConfig;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.metrics.reporter.MetricReporter;
import org.apache.flink.metrics.reporter.MetricReporterFactory;

/** Reads the record counters that Flink keeps for the running operators. */
public final class RecordCounts implements MetricReporter, MetricReporterFactory {
    private static final Map<Counter, String> OPERATORS = new ConcurrentHashMap<>();

    /** Returns the records received by all operators whose names contain a text. */
    static long of(String text) {
        return OPERATORS.entrySet().stream().filter(e -> e.getValue().contains(text)).mapToLong(e -> e.getKey().getCount()).sum();
    }

    @Override
    public void notifyOfAddedMetric(Metric metric, String name, MetricGroup group) {
        String operator = group.getAllVariables().get("<operator_name>");
        if (operator != null && name.equals("numRecordsIn")) {
            OPERATORS.put((Counter) metric, operator);
        }
    }

    @Override
    public void notifyOfRemovedMetric(Metric metric, String name, MetricGroup group) {
        OPERATORS.remove(metric);
    }

    @Override
    public MetricReporter createMetricReporter(Properties properties) {
        return this;
    }

    @Override
    public void open(MetricConfig config) {}

    @Override
    public void close() {}
}
