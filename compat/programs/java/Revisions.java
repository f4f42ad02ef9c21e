import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;

/**
 * Provisional results, final results, distinct and top: {@code Revisions BROKERS END DATABASE SCHEMA}
 *
 * <p>The programs of the same name in the other languages write the same rows. Nothing here is to be changed for a new client.
 */
public final class Revisions {
    private static final WindowAssigner TENS = TumblingEventTimeWindows.of(Duration.ofSeconds(10));

    /** A record of the form "key amount". */
    public record Sale(String key, long amount) {}

    /** The sum of a key's amounts in a window. */
    public record Total(String key, long start, long amount) {}

    /** A row of the tables. */
    public record Result(String name, String value) {}

    static final class ToTotal implements WindowFunction<Long, Total, String, TimeWindow> {
        @Override
        public void apply(String key, TimeWindow window, Iterable<Long> sums, Collector<Total> out) {
            out.collect(new Total(key, window.getStart(), sums.iterator().next()));
        }
    }

    private static DataStream<Total> sum(KeyedStream<Sale, String> sales, WindowAssigner windows, String uid) {
        return sales.window(windows).aggregate(Aggregation.sum(Sale::amount, Types.LONG), new ToTotal()).uid(uid);
    }

    private static DataStream<Result> resultsOf(KeyedStream<Sale, String> sales) {
        DataStream<Total> totals = sum(sales, TENS, "totals");
        DataStream<Total> small = totals.filter(total -> total.amount < 100);
        DataStream<Total> sessions = sum(sales, EventTimeSessionWindows.withGap(Duration.ofSeconds(4)), "sessions");
        DataStream<Ranked<Total>> best = totals.windowAll(TENS).top(2, SortOrder.descending(Total::amount)).uid("best");
        DataStream<Ranked<Sale>> largest = sales.window(TumblingEventTimeWindows.of(Duration.ofHours(1)))
                .top(2, SortOrder.descending(Sale::amount)).uid("largest");
        DataStream<Sale> distinct = sales.distinct(Duration.ofSeconds(7)).uid("distinct");
        return small.map(total -> new Result("small " + total.key + " " + total.start, "" + total.amount)).union(
                sessions.map(total -> new Result("session " + total.key + " " + total.start, "" + total.amount)),
                best.map(top -> new Result("best " + top.window().getStart() + " " + top.rank(), top.value().key + " " + top.value().amount)),
                largest.map(top -> new Result("largest " + top.value().key + " " + top.rank(), "" + top.value().amount)),
                distinct.map(sale -> new Result("distinct " + sale.key + " " + sale.amount, "" + sale.amount)));
    }

    private static PostgresSink.Builder<Result> table(String url, String name) {
        return PostgresSink.<Result>builder().setUrl(url).setTable(name).setPassword("${env:HOLDFAST_SECRET_PG}");
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        WatermarkStrategy<Sale> time = WatermarkStrategy.<Sale>forBoundedOutOfOrderness(Duration.ofSeconds(10))
                .withIdleness(Duration.ofSeconds(1)).withQuietTime(Duration.ofSeconds(1));
        KafkaSource<Sale> source = KafkaSource.<Sale>builder().setBootstrapServers(args[0]).setTopics("sales")
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setBounded(OffsetsInitializer.offsets(Map.of(new TopicPartition("sales", 0), Long.parseLong(args[1]))))
                .setDeserializer((record, out) -> {
                    String[] words = new String(record.value(), StandardCharsets.UTF_8).split(" ");
                    out.collect(new Sale(words[0], Long.parseLong(words[1])));
                }).build();
        DataStream<Result> results = resultsOf(env.fromSource(source, time, "sales").uid("sales").keyBy(Sale::key));
        results.sinkTo(table(args[2], args[3] + ".newest").setKey("name").build()).uid("newest");
        results.finalResults().uid("final").sinkTo(table(args[2], args[3] + ".settled").build()).uid("settled");
        env.execute("revisions");
    }
}
