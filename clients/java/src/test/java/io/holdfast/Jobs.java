package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.connectors.Change;
import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.Tuple2;
import io.holdfast.types.Types;
import java.io.IOException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;

/** Jobs with known results. {@link LocalJobsTest} runs them in the test helper, and {@link ClusterJobsTest} on nodes. */
abstract class Jobs {
    record Event(String key, long time, int number) {}

    record Cell(int x, int y) {}

    static class Score {
        String player;
        double points;

        static Score of(String player, double points) {
            Score score = new Score();
            score.player = player;
            score.points = points;
            return score;
        }
    }

    static final Duration TEN = Duration.ofMillis(10);

    final StreamTest test = new StreamTest();
    final StreamExecutionEnvironment env = test.env();

    /** Runs the job to the end of its input. */
    abstract void run() throws Exception;

    /** Events written as "key time number", with event time. They may be far out of order. */
    DataStream<Event> events(String... lines) {
        return env.fromData(lines).map(line -> line.split(" ")).map(f -> new Event(f[0], Long.parseLong(f[1]), Integer.parseInt(f[2])))
                .assignTimestampsAndWatermarks(WatermarkStrategy.<Event>forBoundedOutOfOrderness(Duration.ofDays(1))
                        .withTimestampAssigner((event, recordTime) -> event.time));
    }

    static void has(List<?> got, String... want) {
        assertEquals(Stream.of(want).sorted().toList(), got.stream().map(String::valueOf).sorted().toList());
    }

    @Test
    void wordCount() throws Exception {
        List<?> counts = test.output(env.fromData("to be or", "not to be", "")
                .flatMap((String line, Collector<Tuple2<String, Integer>> out) -> Stream.of(line.split(" "))
                        .forEach(word -> out.collect(Tuple2.of(word, 1))))
                .returns(Types.TUPLE(Types.STRING, Types.INT)).filter(pair -> !pair.f0.isEmpty()).keyBy(pair -> pair.f0).sum(1));
        run();
        has(counts, "(to,1)", "(be,1)", "(or,1)", "(not,1)", "(to,2)", "(be,2)");
    }

    @Test
    void timersWithDifferentNamesAreDistinct() throws Exception {
        List<?> fired = test.output(events("a 1 0").keyBy(Event::key).process(new KeyedProcessFunction<String, Event, String>() {
            @Override
            public void processElement(Event event, Context ctx, Collector<String> out) {
                ctx.timerService().registerEventTimeTimer(5);
                Stream.of("remind", "remind", "expire", "gone").forEach(name -> ctx.timerService().named(name).registerEventTimeTimer(5));
                ctx.timerService().named("gone").deleteEventTimeTimer(5);
            }

            @Override
            public void onTimer(long time, OnTimerContext ctx, Collector<String> out) {
                out.collect(time + ":" + ctx.timerName());
            }
        }));
        run();
        has(fired, "5:", "5:remind", "5:expire");
    }

    @Test
    void aggregatesSkipNulls() throws Exception {
        KeyedStream<Event, String> keyed = events("a 1 0", "a 2 -4", "a 3 0", "a 4 -2", "b 1 0").keyBy(Event::key);
        MapFunction<Event, Long> whole = event -> event.number == 0 ? null : Long.valueOf(event.number);
        MapFunction<Event, Double> real = event -> event.number == 0 ? null : Double.valueOf(event.number);
        List<?> sums = aggregated(keyed, "sums", Aggregation.sum(whole, Types.LONG));
        List<?> least = aggregated(keyed, "least", Aggregation.min(real, Types.DOUBLE));
        List<?> most = aggregated(keyed, "most", Aggregation.max(whole, Types.LONG));
        List<?> means = aggregated(keyed, "means", Aggregation.average(real));
        KeyedStream<Tuple2<String, Long>, String> pairs = keyed.map(event -> Tuple2.of(event.key, whole.map(event)))
                .returns(Types.TUPLE(Types.STRING, Types.LONG)).keyBy(pair -> pair.f0);
        List<?> fieldSums = test.output(pairs.window(TumblingEventTimeWindows.of(TEN)).sum(1).uid("field-sums"));
        List<?> fieldMost = test.output(pairs.window(TumblingEventTimeWindows.of(TEN)).maxBy(1).uid("field-most"));
        run();
        has(sums, "a [-6]", "b [null]");
        has(least, "a [-4.0]", "b [null]");
        has(most, "a [-2]", "b [null]");
        has(means, "a [-3.0]", "b [null]");
        has(fieldSums, "(a,-6)", "(b,null)");
        has(fieldMost, "(a,-2)", "(b,null)");
    }

    private <V> List<?> aggregated(KeyedStream<Event, String> keyed, String uid, Aggregation<Event, V> aggregation) {
        return test.output(keyed.window(TumblingEventTimeWindows.of(TEN)).aggregate(aggregation,
                (String key, TimeWindow window, Iterable<V> result, Collector<String> out) -> out.collect(key + " " + result)).uid(uid));
    }

    @Test
    void windowsInFixedZones() throws Exception {
        long hour = 3_600_000;
        KeyedStream<Event, String> events = events("a " + 15 * hour + " 1", "a " + 17 * hour + " 2", "a " + 25 * hour + " 4")
                .keyBy(Event::key);
        WindowAssigner days = TumblingEventTimeWindows.of(Duration.ofDays(1));
        List<List<?>> sums = new ArrayList<>();
        for (String zone : List.of("Z", "+08:00", "GMT+8", "-16:00")) {
            sums.add(test.output(events.window(days.in(ZoneId.of("+01:00")).in(ZoneId.of(zone)))
                    .reduce((a, b) -> new Event(a.key, 0, a.number + b.number)).map(Event::number)));
        }
        run();
        has(sums.get(0), "3", "4");
        sums.subList(1, 4).forEach(sum -> has(sum, "1", "6")); // their days begin at 16:00 UTC
    }

    @Test
    void fieldsOfPojosAndNumbers() throws Exception {
        KeyedStream<Score, String> scores = env.fromData(Score.of("a", 2), Score.of("a", 1), Score.of("a", 3)).keyBy(s -> s.player);
        List<?> sums = test.output(scores.sum("points").map(s -> s.points));
        List<?> least = test.output(scores.min("points").map(s -> s.points));
        List<?> best = test.output(scores.maxBy("points").map(s -> s.points));
        List<?> plain = test.output(env.fromData(1L, 5L, 2L).keyBy(any -> true).max(0));
        run();
        has(sums, "2.0", "3.0", "6.0");
        has(least, "2.0", "1.0", "1.0");
        has(best, "2.0", "2.0", "3.0");
        has(plain, "1", "5", "5");
    }

    @Test
    void overlappingWindowsShareNoValues() throws Exception {
        List<Score> scores = IntStream.rangeClosed(1, 300).mapToObj(n -> Score.of("a", n)).toList();
        List<?> sums = test.output(env.fromData(scores).keyBy(s -> s.player).countWindow(3, 1).reduce((a, b) -> {
            b.points += a.points;
            a.points = -1;
            return b;
        }).map(s -> (int) s.points));
        run();
        has(sums, IntStream.rangeClosed(1, 300).mapToObj(n -> String.valueOf(n == 1 ? 1 : 3 * n - 3)).toArray(String[]::new));
    }

    @Test
    void largeListsAndMapsAreReadOnDemand() throws Exception {
        List<?> lines = test.output(events("a 1 0").keyBy(Event::key).process(new KeyedProcessFunction<String, Event, List<?>>() {
            private final ListStateDescriptor<String> ofList = new ListStateDescriptor<>("list", String.class);
            private final MapStateDescriptor<Integer, String> ofMap = new MapStateDescriptor<>("map", Integer.class, String.class);

            @Override
            public void processElement(Event event, Context context, Collector<List<?>> out) throws Exception {
                for (int i = 0; i < 100; i++) {
                    getRuntimeContext().getListState(ofList).add("x".repeat(5000));
                    getRuntimeContext().getMapState(ofMap).put(i, "x".repeat(i == 0 ? 0 : 5000));
                }
                context.timerService().registerEventTimeTimer(10);
            }

            @Override
            public void onTimer(long time, OnTimerContext context, Collector<List<?>> out) throws Exception {
                ListState<String> list = getRuntimeContext().getListState(ofList);
                MapState<Integer, String> map = getRuntimeContext().getMapState(ofMap);
                list.add("last");
                map.remove(1);
                map.put(2, "new");
                out.collect(List.of(map.get(0), map.contains(1), map.get(2), map.contains(100), map.get(3).length(), map.entries().size(),
                        map.contains(1), map.get(2), StreamSupport.stream(list.get().spliterator(), false).skip(100).toList()));
            }
        }));
        run();
        has(lines, "[, false, new, false, 5000, 99, false, new, [last]]");
    }

    @Test
    void allKindsOfKeyedState() throws Exception {
        List<?> lines = test.output(events("a 0 1", "b 0 5", "a 0 2", "a 0 3", "a 0 0", "a 0 4").keyBy(Event::key).map(new AllStates()));
        run();
        has(lines, "a null [1] [1=1] 1 1.0", "b null [5] [5=5] 5 5.0", "a 1 [1, 2] [1=2, 2=2] 3 1.5", "a 2 [1, 2, 3] [2=3, 3=3] 6 2.0",
                "a cleared", "a null [4] [4=4] 4 4.0");
    }

    @Test
    void keysOfAnyTypeComeBackInTimers() throws Exception {
        DataStream<Event> events = events("a 1 7", "a 2 7", "b 3 8");
        List<?> records = test.output(events.keyBy(e -> new Cell(e.number, 0)).process(new KeyOfTimer<>()));
        List<?> tuples = test.output(events.keyBy(e -> Tuple2.of(e.key, e.number)).process(new KeyOfTimer<>()));
        List<?> numbers = test.output(events.keyBy(Event::number).process(new KeyOfTimer<>()));
        run();
        assertEquals(Set.of(new Cell(7, 0), new Cell(8, 0)), Set.of(records.toArray()));
        assertEquals(Set.of(Tuple2.of("a", 7), Tuple2.of("b", 8)), Set.of(tuples.toArray()));
        assertEquals(Set.of(7, 8), Set.of(numbers.toArray()));
    }

    @Test
    void timersAndSideOutputs() throws Exception {
        OutputTag<String> paid = new OutputTag<String>("paid") {};
        SingleOutputStreamOperator<String> overdue = events("a 100 1", "b 200 1", "a 105 0").keyBy(Event::key)
                .process(new KeyedProcessFunction<String, Event, String>() {
                    // Not asked for in open: the field declares it.
                    private final ValueStateDescriptor<Long> due = new ValueStateDescriptor<>("due", Types.LONG);

                    @Override
                    public void processElement(Event event, KeyedProcessFunction<String, Event, String>.Context ctx,
                            Collector<String> out) throws IOException {
                        if (event.number > 0) {
                            getRuntimeContext().getState(due).update(ctx.timestamp() + 10);
                            ctx.timerService().registerEventTimeTimer(ctx.timestamp() + 10);
                        } else {
                            ctx.timerService().deleteEventTimeTimer(getRuntimeContext().getState(due).value());
                            ctx.output(paid, ctx.getCurrentKey());
                        }
                    }

                    @Override
                    public void onTimer(long time, OnTimerContext ctx, Collector<String> out) throws IOException {
                        out.collect(ctx.getCurrentKey() + " " + time + " " + getRuntimeContext().getState(due).value() + " "
                                + ctx.timeDomain());
                    }
                });
        List<?> late = test.output(overdue);
        List<?> inTime = test.output(overdue.getSideOutput(paid));
        run();
        has(late, "b 210 210 EVENT_TIME");
        has(inTime, "a");
    }

    @Test
    void accumulators() throws Exception {
        KeyedStream<Event, String> keyed = events("a 9 2", "a 1 1", "a 25 4", "a 17 8", "b 3 16").keyBy(Event::key);
        List<?> means = test.output(keyed.window(TumblingEventTimeWindows.of(TEN)).aggregate(new Mean<>(Event::number)));
        List<?> withoutMerge = test.output(keyed.window(EventTimeSessionWindows.withGap(TEN)).aggregate(new Mean<>(Event::number)));
        List<?> sorted = test.output(keyed.window(TumblingEventTimeWindows.of(TEN.multipliedBy(3))).aggregate(new GreatestFirst()));
        List<?> first = test.output(keyed.window(TumblingEventTimeWindows.of(TEN)).reduce((a, b) -> a).map(Event::number));
        List<?> sliding = test.output(keyed.map(Event::number).windowAll(SlidingEventTimeWindows.of(TEN.multipliedBy(2), TEN)).sum(0));
        run();
        has(means, "1.5", "8.0", "4.0", "16.0");
        has(withoutMerge, "3.75", "16.0");
        has(sorted, "[8, 4, 2, 1]", "[16]");
        has(first, "2", "8", "4", "16");
        has(sliding, "19", "27", "12", "4");
    }

    @Test
    void windowsOfTime() throws Exception {
        KeyedStream<Event, String> keyed = events("a 1 1", "a 12 4", "b 3 8", "a 9 2", "a 40 16").keyBy(Event::key);
        List<?> tumbling = test.output(keyed.window(TumblingEventTimeWindows.of(TEN)).process(new Numbers<>()));
        List<?> shifted = test.output(keyed.window(TumblingEventTimeWindows.of(TEN, Duration.ofMillis(5))).process(new Numbers<>()));
        List<?> sliding = test.output(keyed.window(SlidingEventTimeWindows.of(TEN.multipliedBy(2), TEN))
                .aggregate(new Mean<>(Event::number)));
        List<?> sessions = test.output(keyed.window(EventTimeSessionWindows.withGap(TEN))
                .reduce((a, b) -> new Event(a.key, 0, a.number + b.number), new Numbers<>()));
        List<?> all = test.output(keyed.map(Event::number).windowAll(TumblingEventTimeWindows.of(TEN)).sum(0));
        run();
        has(tumbling, "a [0, 10) [1, 2]", "b [0, 10) [8]", "a [10, 20) [4]", "a [40, 50) [16]");
        has(shifted, "a [-5, 5) [1]", "b [-5, 5) [8]", "a [5, 15) [2, 4]", "a [35, 45) [16]");
        has(sliding, "1.5", String.valueOf(7 / 3.0), "4.0", "16.0", "16.0", "8.0", "8.0");
        has(sessions, "a [1, 22) [7]", "b [3, 13) [8]", "a [40, 50) [16]");
        has(all, "11", "4", "16");
    }

    @Test
    void windowsOfACount() throws Exception {
        KeyedStream<Integer, Integer> numbers = env.fromData(1, 2, 3, 4, 5, 6, 7).keyBy(n -> n % 2);
        List<?> tumbling = test.output(numbers.countWindow(2).sum(0));
        List<?> sliding = test.output(numbers.countWindow(2, 1).reduce(Integer::sum));
        run();
        has(tumbling, "4", "6", "12");
        has(sliding, "1", "4", "8", "12", "2", "6", "10");
    }

    @Test
    void aggregationsOnTheNodes() throws Exception {
        WindowedStream<Event, String, TimeWindow> windows = events("a 1 -1", "a 2 4", "a 3 6").keyBy(Event::key)
                .window(TumblingEventTimeWindows.of(TEN));
        List<List<String>> results = new ArrayList<>();
        for (Aggregation<Event, ?> aggregation : List.<Aggregation<Event, ?>>of(Aggregation.count(),
                Aggregation.sum(Event::number, Types.INT),
                Aggregation.min(Event::number, Types.INT), Aggregation.max(e -> e.number / 4.0, Types.DOUBLE),
                Aggregation.average(e -> (double) e.number))) {
            results.add(test.output(windows.aggregate(aggregation, (key, window, one, out) -> out.collect(key + window.getEnd() + one))));
        }
        run();
        assertEquals("[[a10[3]], [a10[9]], [a10[-1]], [a10[1.5]], [a10[3.0]]]", results.toString());
    }

    @Test
    void joins() throws Exception {
        KeyedStream<Event, String> left = events("a 5 1", "a 15 2", "b 5 3").keyBy(Event::key);
        KeyedStream<Event, String> right = events("a 5 10", "a 9 20", "a 14 0", "c 5 40").keyBy(Event::key);
        JoinFunction<Event, Event, String> pair = (l, r) -> l.number + "-" + (r == null ? null : r.number);
        List<?> windowed = test.output(left.join(right).where(Event::key).equalTo(Event::key).window(TumblingEventTimeWindows.of(TEN))
                .apply(pair));
        List<?> outer = test.output(left.intervalJoin(right).lowerBoundExclusive().between(Duration.ZERO, TEN).leftOuter().apply(pair));
        List<?> timed = test.output(left.intervalJoin(right).between(Duration.ofMillis(-1), Duration.ZERO)
                .process(new ProcessJoinFunction<Event, Event, String>() {
                    @Override
                    public void processElement(Event l, Event r, Context ctx, Collector<String> out) {
                        out.collect(l.number + "-" + r.number + "@" + ctx.timestamp());
                    }
                }));
        List<?> asOf = test.output(left.joinTableAsOf(right).deleteWhere(row -> row.number == 0).leftOuter().apply(pair));
        run();
        has(windowed, "1-10", "1-20", "2-0");
        has(outer, "1-20", "1-0", "2-null", "3-null");
        has(timed, "1-10@5", "2-0@15");
        has(asOf, "1-10", "2-null", "3-null");
    }

    @Test
    void nullKeysMatchNothingAndOuterJoinsKeepThem() throws Exception {
        DataStream<Event> lefts = events("a 5 1", "a 5 1", "? 5 2", "b 15 3");
        DataStream<Event> rights = events("a 5 10", "? 5 20", "c 25 30");
        List<List<?>> inner = new ArrayList<>();
        List<List<?>> left = new ArrayList<>();
        List<List<?>> full = new ArrayList<>();
        KeySelector<Event, Boolean> plain = e -> e.key.equals("?") ? null : e.key.equals("a");
        KeySelector<Event, Tuple2<Integer, String>> composite = e -> Tuple2.of(1, e.key.equals("?") ? null : e.key);
        JoinFunction<Event, Event, String> pair = (l, r) -> (l == null ? null : l.number) + "-" + (r == null ? null : r.number);
        for (JoinedStreams<Event, Event> join : List.of(
                lefts.join(rights).where(plain).equalTo(plain).window(TumblingEventTimeWindows.of(TEN)),
                lefts.keyBy(composite).intervalJoin(rights.keyBy(composite)).between(Duration.ZERO, TEN))) {
            inner.add(test.output(join.apply(pair)));
            left.add(test.output(join.leftOuter().apply(pair)));
            full.add(test.output(join.fullOuter().apply(pair)));
        }
        JoinedStreams<Event, Event> asOf = lefts.keyBy(composite).joinTableAsOf(rights.keyBy(composite));
        assertThrows(IllegalArgumentException.class, asOf::fullOuter);
        left.add(test.output(asOf.leftOuter().apply(pair)));
        run();
        inner.forEach(pairs -> has(pairs, "1-10", "1-10"));
        left.forEach(pairs -> has(pairs, "1-10", "1-10", "2-null", "3-null"));
        full.forEach(pairs -> has(pairs, "1-10", "1-10", "2-null", "3-null", "null-20", "null-30"));
    }

    @Test
    void aTableIsReadBeforeItIsJoined() throws Exception {
        KeyedStream<String, String> keys = env.fromData("a", "b", "c").keyBy(key -> key);
        KeyedStream<String, String> rows = env.fromData("a=old", "a=new", "b=gone", "b=").keyBy(row -> row.substring(0, 1));
        List<?> joined = test.output(keys.joinTable(rows).deleteWhere(row -> row.endsWith("=")).apply((key, row) -> row));
        run();
        has(joined, "a=new");
    }

    @Test
    void unionAndConnect() throws Exception {
        DataStream<String> words = env.fromData("a").returns(Types.STRING).union(env.fromData("bb").rebalance(), env.fromData("c"));
        List<?> both = test.output(words.connect(env.fromData(1, 2)).keyBy(String::length, n -> n)
                .flatMap(new RichCoFlatMapFunction<String, Integer, String>() {
                    private transient ValueState<Integer> seen;

                    @Override
                    public void open(Configuration parameters) {
                        seen = getRuntimeContext().getState(new ValueStateDescriptor<>("seen", Types.INT, 0));
                    }

                    @Override
                    public void flatMap1(String word, Collector<String> out) throws IOException {
                        flatMap2(word.length(), out);
                    }

                    @Override
                    public void flatMap2(Integer length, Collector<String> out) throws IOException {
                        seen.update(seen.value() + 1);
                        out.collect(length + ":" + seen.value());
                    }
                }));
        run();
        has(both, "1:1", "1:2", "1:3", "2:1", "2:2");
    }

    @Test
    void aFunctionThatChangesItsValueDoesNotChangeThatOfAnother() throws Exception {
        DataStream<Score> scores = env.fromData(1).map(n -> Score.of("a", n));
        MapFunction<Score, Double> more = score -> ++score.points;
        List<?> results = test.output(scores.map(more).union(scores.map(more), scores.map(more)));
        run();
        has(results, "2.0", "2.0", "2.0");
    }

    @Test
    void anAnswerLargerThanAMessageArrivesWhole() throws Exception {
        String large = "x".repeat(100_000);
        List<Integer> lengths = test.output(env.fromData(30, 0, 40).<String>flatMap((n, out) -> IntStream.range(0, n)
                .forEach(i -> out.collect(large))).rebalance().map(String::length));
        run();
        assertEquals(Collections.nCopies(70, large.length()), lengths);
    }

    private static final class KeyOfTimer<K> extends KeyedProcessFunction<K, Event, K> {
        @Override
        public void processElement(Event event, Context ctx, Collector<K> out) {
            ctx.timerService().registerEventTimeTimer(100);
        }

        @Override
        public void onTimer(long timestamp, OnTimerContext ctx, Collector<K> out) {
            out.collect(ctx.getCurrentKey());
        }
    }

    static final class Numbers<W extends Window> extends ProcessWindowFunction<Event, String, String, W> {
        @Override
        public void process(String key, Context context, Iterable<Event> events, Collector<String> out) {
            out.collect(key + " " + context.window() + " " + StreamSupport.stream(events.spliterator(), false).map(Event::number).toList());
        }
    }

    /** Its accumulator would lose the comparator as JSON. */
    record GreatestFirst() implements AggregateFunction<Event, Set<Integer>, String> {
        @Override
        public Set<Integer> createAccumulator() {
            return new TreeSet<>(Comparator.reverseOrder());
        }

        @Override
        public Set<Integer> add(Event value, Set<Integer> all) {
            all.add(value.number);
            return all;
        }

        @Override
        public String getResult(Set<Integer> all) {
            return all.toString();
        }
    }

    record Mean<T>(KeySelector<T, Integer> number) implements AggregateFunction<T, Tuple2<Long, Long>, Double> {
        @Override
        public Tuple2<Long, Long> createAccumulator() {
            return Tuple2.of(0L, 0L);
        }

        @Override
        public Tuple2<Long, Long> add(T value, Tuple2<Long, Long> sum) {
            return Tuple2.of(sum.f0 + assertDoesNotThrow(() -> number.getKey(value)), sum.f1 + 1);
        }

        @Override
        public Double getResult(Tuple2<Long, Long> sum) {
            return (double) sum.f0 / sum.f1;
        }
    }

    private static final class AllStates extends RichMapFunction<Event, String> {
        private transient ValueState<Event> last;
        private transient ListState<Integer> list;
        private transient MapState<Integer, Integer> map;
        private transient ReducingState<Integer> sum;
        private transient AggregatingState<Event, Double> mean;

        @Override
        public void open(OpenContext openContext) {
            RuntimeContext context = getRuntimeContext();
            last = context.getState(new ValueStateDescriptor<>("last", Event.class));
            list = context.getListState(new ListStateDescriptor<>("list", Integer.class));
            map = context.getMapState(new MapStateDescriptor<>("map", Types.INT, Types.INT));
            sum = context.getReducingState(new ReducingStateDescriptor<>("sum", Integer::sum, Integer.class));
            mean = context.getAggregatingState(
                    new AggregatingStateDescriptor<>("mean", new Mean<>(Event::number), Types.TUPLE(Types.LONG, Types.LONG)));
        }

        @Override
        public String map(Event event) throws Exception {
            if (event.number == 0) {
                List.of(last, list, map, sum, mean).forEach(State::clear);
                return event.key + (map.isEmpty() && sum.get() == null && mean.get() == null ? " cleared" : " is not empty");
            }
            Integer before = last.value() == null ? null : last.value().number;
            last.update(event);
            list.add(event.number);
            // Each entry lives for two events, and has the number of the newer one.
            for (Iterator<Map.Entry<Integer, Integer>> entries = map.iterator(); entries.hasNext();) {
                Map.Entry<Integer, Integer> entry = entries.next();
                if (entry.getKey().equals(entry.getValue())) {
                    entry.setValue(event.number);
                } else {
                    entries.remove();
                }
            }
            map.put(event.number, event.number);
            sum.add(event.number);
            mean.add(event);
            return event.key + " " + before + " " + list.get() + " " + map.entries() + " " + sum.get() + " " + mean.get();
        }
    }

    @Test
    void asynchronousCallsFollowKeyByAndAJoinWithChanges() throws Exception {
        Map<String, Object> key = Map.of("x", 1, "y", 2);
        DataStream<Change<Score>> table = env.fromData(new Change<>(Change.Op.CREATE, key, null, Score.of("ann", 1), null, null),
                new Change<>(Change.Op.UPDATE, key, null, Score.of(null, 2), null, Set.of("player")));
        DataStream<Cell> cells = AsyncDataStream.orderedWait(env.fromData(1, 2).keyBy(n -> n),
                AsyncFunction.of(n -> CompletableFuture.supplyAsync(() -> new Cell(n, 2))), 1, TimeUnit.MINUTES);
        DataStream<String> scores = cells.keyBy(cell -> cell).joinTable(table, Score.class).apply((cell, s) -> s.player + s.points);
        List<Tuple2<String, Integer>> lengths = test.output(AsyncDataStream.unorderedWait(scores,
                AsyncFunction.cached(text -> text, text -> CompletableFuture.supplyAsync(text::length), TEN), 1, TimeUnit.MINUTES));
        run();
        has(lengths, "(ann2.0,6)");
    }
}
