package observed;

import io.holdfast.DataStream;
import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.CursorSource;
import io.holdfast.connectors.Page;
import io.holdfast.functions.*;
import io.holdfast.metrics.Counter;
import io.holdfast.metrics.MetricGroup;
import io.holdfast.time.TumblingEventTimeWindows;
import io.holdfast.time.WatermarkStrategy;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;

/** The program of integration/e2e/observing, which describes it. */
public final class Observed {
    private static volatile boolean broken;

    private Observed() {}

    private static final class Numbers implements CursorSource<Integer> {
        @Override
        public List<String> splits() {
            return List.of("a", "b");
        }

        @Override
        public Page<Integer> read(String split, String cursor, int limit) {
            int first = Integer.parseInt("0" + cursor);
            return Page.of(IntStream.range(first, first + 10).boxed().toList(), "" + (first + 10)).withWait(Duration.ofMillis(50));
        }
    }

    static final class Enrich extends RichMapFunction<String, String> {
        private transient Counter orders;

        @Override
        public void open(OpenContext context) {
            MetricGroup metrics = getRuntimeContext().getMetricGroup();
            orders = metrics.counter("orders");
            metrics.addGroup("cache", "eu").gauge("<size>\033", () -> 1.5);
            metrics.gauge("broken", () -> Integer.parseInt("no value"));
            IntStream.of(5, 10, 500).forEach(amount -> metrics.histogram("amount", 10, 100).update(amount));
            IntStream.range(0, 300).forEach(i -> metrics.addGroup("many").counter("" + i));
            getRuntimeContext().getLogger(Enrich.class).warn("the cache is {}", "cold\033");
        }

        @Override
        public String map(String order) {
            orders.inc();
            return order + " enriched";
        }
    }

    private static final class Faulty extends RichMapFunction<String, String> implements CheckpointedFunction {
        @Override
        public String map(String order) {
            return order;
        }

        @Override
        public void initializeState(FunctionInitializationContext context) {
            explode("open");
        }

        @Override
        public void close() {
            explode("close");
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) {
            broken = true;
            explode("snapshot");
        }
    }

    private static void explode(String hook) {
        if (broken) {
            throw new IllegalStateException("no database in " + hook);
        }
    }

    private static String parse(int n) {
        if (n == 13) {
            throw new IllegalArgumentException("unlucky");
        }
        return "order " + n;
    }

    private static String risk(String order) throws InterruptedException {
        Thread.sleep(10);
        return order + " checked";
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        WatermarkStrategy<Integer> times = WatermarkStrategy.<Integer>forMonotonousTimestamps()
                .withTimestampAssigner((n, any) -> n % 50 == 49 ? 1000 : 1_000_000 + 100L * n);
        DataStream<String> orders = env.fromSource(new Numbers(), times, "numbers").uid("numbers").map(Observed::parse).uid("parse");
        if (args.length > 0) {
            orders = orders.map(new Faulty());
        }
        orders.map(new Enrich()).uid("enrich").map(Observed::risk).name("risk").keyBy(order -> "all")
                .window(TumblingEventTimeWindows.of(Duration.ofSeconds(1))).reduce((a, b) -> b).uid("newest").print();
        env.execute("observed");
    }
}
