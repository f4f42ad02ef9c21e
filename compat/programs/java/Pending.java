import io.holdfast.*;
import io.holdfast.functions.*;
import io.holdfast.kafka.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.ZoneId;
import java.util.*;

/**
 * Windows of every kind, joins and timers: {@code Pending BROKERS TOPIC=END...}
 *
 * <p>The programs of the same name in the other languages print the same lines. Nothing here is to be changed for a new client.
 */
public final class Pending {
    private static final WindowAssigner MINUTES = TumblingEventTimeWindows.of(Duration.ofMinutes(1));

    /** A record of the form "key amount". In a table, the amount 0 deletes the row. */
    public record Event(String key, long amount) {}

    /** The accumulator of {@link Spread}. */
    public record Sums(long count, long squares) {}

    /** An aggregate of the program's own. */
    public static final class Spread implements AggregateFunction<Event, Sums, String> {
        @Override
        public Sums createAccumulator() {
            return new Sums(0, 0);
        }

        @Override
        public Sums add(Event event, Sums sums) {
            return new Sums(sums.count + 1, sums.squares + event.amount * event.amount);
        }

        @Override
        public Sums merge(Sums a, Sums b) {
            return new Sums(a.count + b.count, a.squares + b.squares);
        }

        @Override
        public String getResult(Sums sums) {
            return sums.count + "/" + sums.squares;
        }
    }

    /** Counts in the program, as a window with a late output must. */
    public static final class Count implements AggregateFunction<Event, Long, Long> {
        @Override
        public Long createAccumulator() {
            return 0L;
        }

        @Override
        public Long add(Event event, Long count) {
            return count + 1;
        }

        @Override
        public Long getResult(Long count) {
            return count;
        }
    }

    /** Prints what a window has. It leaves out the times of windows that do not go by event time. */
    static final class Line<V, W extends Window> extends ProcessWindowFunction<V, String, String, W>
            implements WindowFunction<V, String, String, W> {
        private final String uid;

        Line(String uid) {
            this.uid = uid;
        }

        @Override
        public void process(String key, Context context, Iterable<V> values, Collector<String> out) {
            apply(key, context.window(), values, out);
        }

        @Override
        public void apply(String key, W window, Iterable<V> values, Collector<String> out) {
            StringJoiner shown = new StringJoiner(",");
            for (V value : values) {
                shown.add(value instanceof Event e ? "" + e.amount : value instanceof Double d ? "" + (long) (d * 100) : "" + value);
            }
            String times = window instanceof TimeWindow w && !uid.equals("clock") ? w.getStart() + " " + w.getEnd() + " " : "";
            out.collect(uid + " " + key + " " + times + shown);
        }
    }

    /** Keeps the amounts of each key in a list and a map. A timer prints those of 40 seconds ago, and removes them from the map. */
    static final class Reminders extends KeyedProcessFunction<String, Event, String> {
        private transient ListState<Long> times;
        private transient MapState<Long, Event> open;

        @Override
        public void open(OpenContext context) {
            times = getRuntimeContext().getListState(new ListStateDescriptor<>("times", Long.class));
            open = getRuntimeContext().getMapState(new MapStateDescriptor<>("open", Long.class, Event.class));
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            times.add(context.timestamp());
            open.put(context.timestamp(), event);
            context.timerService().registerEventTimeTimer(context.timestamp() + 40_000);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) throws Exception {
            long at = time - 40_000;
            List<Long> all = new ArrayList<>();
            times.get().forEach(all::add);
            out.collect("timers " + context.getCurrentKey() + " " + time + " " + all.indexOf(at) + " " + open.get(at).amount);
            open.remove(at);
        }
    }

    private static KeyedStream<Event, String> byKey(DataStream<Event> stream) {
        return stream.keyBy(Event::key);
    }

    private static <V, W extends Window> void aggregate(WindowedStream<Event, String, W> windowed, String uid,
            Aggregation<Event, V> aggregation) {
        windowed.aggregate(aggregation, new Line<V, W>(uid)).uid(uid).print();
    }

    private static <W extends Window> void contents(String name, java.util.function.Supplier<WindowedStream<Event, String, W>> windowed) {
        aggregate(windowed.get(), name + "-sum", Aggregation.sum(Event::amount, Types.LONG));
        if (!name.endsWith("lateness")) {
            windowed.get().aggregate(new Spread(), new Line<String, W>(name + "-own")).uid(name + "-own").print();
        }
        windowed.get().process(new Line<Event, W>(name + "-values")).uid(name + "-values").print();
    }

    private static void windows(DataStream<Event> orders) {
        KeyedStream<Event, String> keyed = byKey(orders);
        Map<String, WindowAssigner> timed = new TreeMap<>(Map.of("tumbling", MINUTES,
                "sliding", SlidingEventTimeWindows.of(Duration.ofMinutes(1), Duration.ofSeconds(20)),
                "session", EventTimeSessionWindows.withGap(Duration.ofSeconds(15))));
        timed.forEach((name, assigner) -> {
            contents(name, () -> keyed.window(assigner));
            contents(name + "-lateness", () -> keyed.window(assigner).allowedLateness(Duration.ofMinutes(1)));
        });
        contents("count", () -> keyed.countWindow(4));
        contents("count-sliding", () -> keyed.countWindow(5, 2));
        aggregate(keyed.window(MINUTES), "min", Aggregation.min(Event::amount, Types.LONG));
        aggregate(keyed.window(MINUTES), "max", Aggregation.max(Event::amount, Types.LONG));
        aggregate(keyed.window(MINUTES), "average", Aggregation.average(event -> (double) event.amount));
        keyed.window(TumblingEventTimeWindows.of(Duration.ofMinutes(1), Duration.ofSeconds(10)))
                .reduce((a, b) -> new Event(a.key, a.amount + b.amount), new Line<Event, TimeWindow>("reduce")).uid("reduce").print();

        OutputTag<Event> late = new OutputTag<>("late") {};
        SingleOutputStreamOperator<String> counted = keyed.window(MINUTES).sideOutputLateData(late)
                .aggregate(new Count(), new Line<Long, TimeWindow>("with-late-output")).uid("with-late-output");
        counted.print();
        counted.getSideOutput(late).map(event -> "late " + event.key + " " + event.amount).print();

        WindowAssigner days = TumblingEventTimeWindows.of(Duration.ofDays(1)).in(ZoneId.of("Europe/Berlin"));
        aggregate(keyed.window(days).earlyResults(Duration.ofHours(1)), "early", Aggregation.count());
        KeyedStream<Event, String> once = byKey(orders.filter(event -> event.key.equals("c")));
        aggregate(once.window(ProcessingTimeSessionWindows.withGap(Duration.ofMinutes(2))), "clock", Aggregation.count());
    }

    private static void pairs(String uid, JoinedStreams<Event, Event> joined) {
        joined.apply((left, right) -> uid + " " + left.key + " " + left.amount + " " + (right == null ? "none" : "" + right.amount))
                .uid(uid).print();
    }

    private static void joins(KeyedStream<Event, String> orders, Map<String, DataStream<Event>> topics) {
        KeyedStream<Event, String> payments = byKey(topics.get("payments"));
        Duration lower = Duration.ofSeconds(-10);
        Duration upper = Duration.ofSeconds(30);
        pairs("window-join", orders.join(payments).where(Event::key).equalTo(Event::key).window(MINUTES));
        pairs("window-left-join", orders.join(payments).where(Event::key).equalTo(Event::key).window(MINUTES).leftOuter());
        pairs("interval-join", orders.intervalJoin(payments).between(lower, upper));
        pairs("interval-left-join", orders.intervalJoin(payments).between(lower, upper).leftOuter());
        pairs("table-join", orders.joinTable(byKey(topics.get("prices"))).deleteWhere(row -> row.amount == 0).leftOuter());
        pairs("waiting-join", orders.joinTable(byKey(topics.get("stalled"))).deleteWhere(row -> row.amount == 0).leftOuter());
        pairs("as-of-join", orders.joinTableAsOf(byKey(topics.get("rates"))).deleteWhere(row -> row.amount == 0).leftOuter());
    }

    /** While COMPAT_SLOW is set, records wait before this function, so a checkpoint has them in flight. */
    private static Event slow(Event event) throws InterruptedException {
        if (System.getenv("COMPAT_SLOW") != null) {
            Thread.sleep(100);
        }
        return event;
    }

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        WatermarkStrategy<Event> time = WatermarkStrategy.<Event>forBoundedOutOfOrderness(Duration.ofSeconds(5))
                .withIdleness(Duration.ofHours(1)).withQuietTime(null);
        Map<String, DataStream<Event>> topics = new HashMap<>();
        for (String arg : List.of(args).subList(1, args.length)) {
            String topic = arg.split("=")[0];
            KafkaSource<Event> source = KafkaSource.<Event>builder().setBootstrapServers(args[0]).setTopics(topic)
                    .setStartingOffsets(OffsetsInitializer.earliest())
                    .setBounded(OffsetsInitializer.offsets(Map.of(new TopicPartition(topic, 0), Long.parseLong(arg.split("=")[1]))))
                    .setDeserializer((record, out) -> {
                        String[] words = new String(record.value(), StandardCharsets.UTF_8).split(" ");
                        out.collect(new Event(words[0], Long.parseLong(words[1])));
                    }).build();
            topics.put(topic, env.fromSource(source, time, topic).uid(topic));
        }
        windows(topics.get("orders"));
        KeyedStream<Event, String> punctual = byKey(topics.get("orders").filter(event -> event.amount < 900));
        joins(punctual, topics);
        punctual.process(new Reminders()).uid("timers").print();
        DataStream<Event> slowed = byKey(topics.get("backlog")).map(Pending::slow).uid("slow").setParallelism(2);
        aggregate(byKey(slowed).window(TumblingEventTimeWindows.of(Duration.ofHours(1))), "in-flight",
                Aggregation.sum(Event::amount, Types.LONG));
        env.execute("pending");
    }
}
