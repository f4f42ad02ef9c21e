package io.holdfast.conformance;

import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.Collector;
import io.holdfast.kafka.KafkaSource;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.time.Duration;

/** The job of integration/e2e/connectors/bestsellers_test.go. Only odd totals are ranked, so that further sales can shrink a ranking. */
public final class Bestsellers {
    record Sale(long id, String product, long quantity) {}

    record Total(String product, long sold) {}

    record Row(long start, int rank, String product, long sold) {}

    private Bestsellers() {}

    private static void total(String product, TimeWindow window, Iterable<Long> sum, Collector<Total> out) {
        out.collect(new Total(product, sum.iterator().next()));
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        KafkaSource<Sale> topic = KafkaSource.<Sale>builder().setBootstrapServers(System.getenv("KAFKA")).setTopics(System.getenv("SALES"))
                .setFormat(Formats.json(), Sale.class).build();
        WatermarkStrategy<Sale> watermarks = WatermarkStrategy.<Sale>forBoundedOutOfOrderness(Duration.ofSeconds(1))
                .withIdleness(Duration.ofMillis(100)).withQuietTime(Duration.ofMillis(100));
        WindowAssigner windows = TumblingEventTimeWindows.of(Duration.ofMillis(500));
        env.fromSource(topic, watermarks, "sales").uid("sales")
                .keyBy(Sale::id).distinct(Duration.ofMillis(200)).uid("unique")
                .keyBy(Sale::product).window(windows)
                .aggregate(Aggregation.sum(Sale::quantity, Types.LONG), Bestsellers::total).uid("totals")
                .filter(total -> total.sold() % 2 == 1)
                .windowAll(windows).top(3, SortOrder.descending(Total::sold), SortOrder.ascending(Total::product)).uid("best")
                .map(best -> new Row(best.window().getStart(), best.rank(), best.value().product(), best.value().sold()))
                .sinkTo(PostgresSink.<Row>builder().setUrl(System.getenv("DATABASE")).setTable(System.getenv("TABLE"))
                        .setKey("start", "rank").setPassword("${env:HOLDFAST_SECRET_PG}").build()).uid("table");
        env.execute("bestsellers");
    }
}
