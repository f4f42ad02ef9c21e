import io.holdfast.*;
import io.holdfast.connectors.*;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * Three jobs that leave their guarantees to the defaults: {@code Plain counter|join|holds BROKERS DATABASE SCHEMA}
 *
 * <p>The programs of the same name in the other languages give the same results. Nothing here is to be changed for a new client.
 */
public final class Plain {
    /** A record of the form "key amount". */
    public record Event(String key, long amount) {}

    /** A row of the tables. */
    public record Result(String name, String value) {}

    static final class ToResult implements WindowFunction<Long, Result, String, TimeWindow> {
        @Override
        public void apply(String key, TimeWindow window, Iterable<Long> sums, Collector<Result> out) {
            out.collect(new Result("total " + key + " " + window.getStart(), "" + sums.iterator().next()));
        }
    }

    private final StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
    private final String[] args;

    private Plain(String[] args) {
        this.args = args;
    }

    private KeyedStream<Event, String> read(String topic, WatermarkStrategy<Event> time) {
        KafkaSource<Event> source = KafkaSource.<Event>builder().setBootstrapServers(args[1]).setTopics(topic)
                .setDeserializer((record, out) -> {
                    String[] words = new String(record.value(), StandardCharsets.UTF_8).split(" ");
                    out.collect(new Event(words[0], Long.parseLong(words[1])));
                }).build();
        return env.fromSource(source, time, topic).uid(topic).keyBy(Event::key);
    }

    private PostgresSink.Builder<Result> table(String name) {
        return PostgresSink.<Result>builder().setUrl(args[2]).setTable(args[3] + "." + name).setPassword("${env:HOLDFAST_SECRET_PG}");
    }

    private void counter() {
        read("words", WatermarkStrategy.noWatermarks()).reduce((a, b) -> new Event(a.key, a.amount + b.amount)).uid("sums")
                .map(event -> event.key + " " + event.amount).print();
    }

    private void join() {
        read("orders", WatermarkStrategy.noWatermarks()).joinTable(read("prices", WatermarkStrategy.noWatermarks()))
                .apply((Event order, Event price) -> new Result(order.key, "" + order.amount * price.amount)).uid("join")
                .sinkTo(table("priced").build()).uid("priced");
    }

    private void holds() {
        WatermarkStrategy<Event> time = WatermarkStrategy.<Event>forBoundedOutOfOrderness(Duration.ofSeconds(10))
                .withIdleness(Duration.ofSeconds(1)).withQuietTime(Duration.ofSeconds(1));
        DataStream<Result> totals = read("sales", time).window(TumblingEventTimeWindows.of(Duration.ofSeconds(10)))
                .aggregate(Aggregation.sum(Event::amount, Types.LONG), new ToResult()).uid("totals");
        totals.sinkTo(table("newest").setKey("name").build()).uid("newest");
        totals.sinkTo(table("settled").build()).uid("settled");
        totals.keyBy(Result::name).map(total -> total).uid("alert").sinkTo(table("alerts").build()).uid("alerts");
    }

    public static void main(String[] args) throws Exception {
        Plain program = new Plain(args);
        switch (args[0]) {
            case "counter" -> program.counter();
            case "join" -> program.join();
            default -> program.holds();
        }
        program.env.execute(args[0]);
    }
}
