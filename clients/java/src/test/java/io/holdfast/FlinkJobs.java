package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.*;
import java.time.Duration;
import java.util.*;
import org.junit.jupiter.api.Test;

/**
 * Jobs with Flink's semantics. The expected results are those of Flink 2.2, except in the tests whose names begin with "differs":
 * each of those shows a row of the table of differences in docs/reference/flink.md.
 */
abstract class FlinkJobs extends ValueJobs {
    /** Equal by its id alone. */
    record User(int id, String name) {
        @Override
        public boolean equals(Object other) {
            return other instanceof User user && user.id == id;
        }

        @Override
        public int hashCode() {
            return id;
        }
    }

    record Digits() implements AggregateFunction<Event, String, String> {
        @Override
        public String createAccumulator() {
            return "";
        }

        @Override
        public String add(Event event, String digits) {
            return digits + event.number();
        }

        @Override
        public String getResult(String digits) {
            return digits;
        }

        @Override
        public String merge(String a, String b) {
            return a + b;
        }
    }

    private static final Duration FIVE = Duration.ofMillis(5);

    private KeyedStream<Event, String> keyed(String... lines) {
        env.enableFlinkSemantics();
        return events(lines).keyBy(Event::key);
    }

    private KeyedStream<Event, String> unordered() {
        return keyed("a 7 1", "a 2 2", "a 5 3");
    }

    @Test
    void windowsGetValuesInTheOrderOfArrival() throws Exception {
        KeyedStream<Event, String> keyed = unordered();
        WindowedStream<Event, String, TimeWindow> tumbling = keyed.window(TumblingEventTimeWindows.of(TEN));
        WindowedStream<Event, String, TimeWindow> sliding = keyed.window(SlidingEventTimeWindows.of(TEN, FIVE));
        List<?> values = test.output(tumbling.process(new Numbers<>()));
        List<?> digits = test.output(tumbling.aggregate(new Digits()));
        List<?> slidingDigits = test.output(sliding.aggregate(new Digits()));
        List<?> last = test.output(tumbling.reduce((a, b) -> b).union(sliding.reduce((a, b) -> b),
                keyed.window(EventTimeSessionWindows.withGap(TEN)).reduce((a, b) -> b)).map(Event::number));
        List<?> merged = test.output(keyed("a 21 1", "a 5 2", "a 13 3").window(EventTimeSessionWindows.withGap(TEN))
                .process(new Numbers<>()));
        run();
        has(merged, "a [5, 31) [1, 2, 3]");
        has(values, "a [0, 10) [1, 2, 3]");
        has(digits, "123");
        has(slidingDigits, "2", "123", "13");
        has(last, "3", "2", "3", "3", "3");
    }

    @Test
    void timersAndWindowsSeeTheWatermarkThatFiresThem() throws Exception {
        KeyedStream<Event, String> keyed = unordered();
        List<?> sorted = test.output(keyed.process(new KeyedProcessFunction<String, Event, Long>() {
            private final ListStateDescriptor<Long> waiting = new ListStateDescriptor<>("waiting", Long.class);

            @Override
            public void processElement(Event event, Context ctx, Collector<Long> out) throws Exception {
                getRuntimeContext().getListState(waiting).add(event.time());
                ctx.timerService().registerEventTimeTimer(event.time());
            }

            @Override
            public void onTimer(long timestamp, OnTimerContext ctx, Collector<Long> out) throws Exception {
                TreeSet<Long> all = new TreeSet<>();
                getRuntimeContext().getListState(waiting).get().forEach(all::add);
                all.headSet(ctx.currentWatermark(), true).forEach(out::collect);
                getRuntimeContext().getListState(waiting).update(List.copyOf(all.tailSet(ctx.currentWatermark(), false)));
            }
        }));
        List<?> isFinal = test.output(keyed.window(TumblingEventTimeWindows.of(TEN))
                .process(new ProcessWindowFunction<Event, Boolean, String, TimeWindow>() {
                    @Override
                    public void process(String key, Context context, Iterable<Event> all, Collector<Boolean> out) {
                        out.collect(context.currentWatermark() >= context.window().maxTimestamp());
                    }
                }));
        run();
        assertEquals(List.of(2L, 5L, 7L), sorted);
        has(isFinal, "true");
    }

    @Test
    void timersAtTheEndOfTheInput() throws Exception {
        List<?> fired = test.output(keyed("a 1 1", "a 1 2").process(new KeyedProcessFunction<String, Event, Long>() {
            @Override
            public void processElement(Event event, Context ctx, Collector<Long> out) {
                List.of(40L, 10L, 20L, 30L, 10L, Long.MAX_VALUE).forEach(ctx.timerService()::registerEventTimeTimer);
                ctx.timerService().registerProcessingTimeTimer(ctx.currentProcessingTime() + 3_600_000);
            }

            @Override
            public void onTimer(long time, OnTimerContext ctx, Collector<Long> out) {
                if (time == 10) {
                    ctx.timerService().deleteEventTimeTimer(20);
                    List.of(15L, 30L).forEach(ctx.timerService()::registerEventTimeTimer);
                } else if (time == 30) {
                    ctx.timerService().registerEventTimeTimer(5);
                }
                out.collect(time);
            }
        }));
        run();
        assertEquals(List.of(10L, 15L, 30L, 5L, 40L, Long.MAX_VALUE), fired);
    }

    @Test
    void differsAWindowOfACountHasTheTimeOfItsLastValue() throws Exception {
        KeyedStream<Event, String> keyed = keyed("a 9 1", "a 8 2", "a 7 3", "a 16 4", "a 15 5", "a 14 6", "a 3 7");
        List<?> gapped = test.output(keyed.countWindow(2, 3).process(new Numbers<>()).map(line -> line.replaceAll(".* \\[", "[")));
        DataStream<Event> sums = keyed.countWindow(4, 2).sum("number");
        List<?> times = test.output(stamped(sums.map(Event::number)));
        List<?> thenByTime = test.output(sums.keyBy(Event::key).window(TumblingEventTimeWindows.of(TEN)).sum("number").map(Event::number));
        List<?> byTheClock = test.output(keyed.window(TumblingProcessingTimeWindows.of(Duration.ofDays(100))).sum("number"));
        run();
        has(gapped, "[2, 3]", "[5, 6]");
        has(times, "3 t=8", "10 t=16", "18 t=14");
        has(thenByTime, "3", "28");
        has(byTheClock);
    }

    @Test
    void rollingAggregatesWithTiesAndOverflow() throws Exception {
        KeyedStream<Event, String> keyed = keyed("a 1 2", "a 2 1", "a 3 1", "b 4 2147483647", "b 6 1");
        MapFunction<Event, String> show = event -> event.time() + "=" + event.number();
        List<?> sums = test.output(keyed.sum("number").map(show));
        List<?> least = test.output(keyed.min("number").map(show));
        List<?> leastBy = test.output(keyed.minBy("number").map(show));
        run();
        has(sums, "1=2", "1=3", "1=4", "4=2147483647", "4=-2147483648");
        has(least, "1=2", "1=1", "1=1", "4=2147483647", "4=1");
        has(leastBy, "1=2", "2=1", "2=1", "4=2147483647", "6=1");
    }

    @Test
    void keysAreEqualAsInJavaAndMapsGoInTheOrderOfRocksDb() throws Exception {
        env.enableFlinkSemantics();
        List<?> zeros = test.output(env.fromData(0.0, -0.0).keyBy(n -> n).map(new Count<>()));
        List<?> order = test.output(env.fromData(1).keyBy(n -> n).map(new RichMapFunction<Integer, String>() {
            private final MapStateDescriptor<Long, String> times = new MapStateDescriptor<>("times", Types.LONG, Types.STRING);

            @Override
            public String map(Integer any) throws Exception {
                getRuntimeContext().getMapState(times).putAll(Map.of(1000L, "", 2000L, "", 3000L, ""));
                return getRuntimeContext().getMapState(times).keys().toString();
            }
        }));
        run();
        has(zeros, "1", "1");
        has(order, "[1000, 2000, 3000]");
    }

    @Test
    void broadcastStateWithoutCheckpoints() throws Exception {
        MapStateDescriptor<String, Integer> rules = new MapStateDescriptor<>("rules", Types.STRING, Types.INT);
        List<?> results = test.output(keyed("a 1 0", "c 1 0").connect(events("a 1 7", "a 3 9").broadcast(rules))
                .process(new KeyedBroadcastProcessFunction<String, Event, Event, String>() {
                    @Override
                    public void processElement(Event event, ReadOnlyContext ctx, Collector<String> out) {
                        ctx.timerService().registerEventTimeTimer(100);
                    }

                    @Override
                    public void processBroadcastElement(Event rule, Context ctx, Collector<String> out) throws Exception {
                        ctx.getBroadcastState(rules).put(rule.key(), rule.number());
                    }

                    @Override
                    public void onTimer(long time, OnTimerContext ctx, Collector<String> out) throws Exception {
                        out.collect(ctx.getCurrentKey() + " " + ctx.getBroadcastState(rules).get(ctx.getCurrentKey()));
                    }
                }));
        run();
        has(results, "a 9", "c null");
    }

    @Test
    void differsEqualKeysWithOtherFieldsFail() {
        test.output(env.enableFlinkSemantics().fromData(new User(1, "Ann"), new User(1, "Anne")).keyBy(user -> user).map(new Count<>()));
        String message = assertThrows(Exception.class, this::run).getMessage();
        assertTrue(message.contains("equal by equals, but differ in the field name"), message);
    }

    @Test
    void differsAnEnumIsAKey() throws Exception {
        List<?> counts = test.output(env.enableFlinkSemantics().fromData(Thread.State.NEW, Thread.State.NEW).keyBy(s -> s)
                .map(new Count<>()));
        run();
        has(counts, "1", "2");
    }

    @Test
    void differsValuesWithoutTimestampsHaveTheTimeZero() throws Exception {
        List<?> times = test.output(stamped(env.enableFlinkSemantics().fromData("a")));
        run();
        has(times, "a t=0");
    }

    @Test
    void differsTheTextOfAWindow() throws Exception {
        List<?> texts = test.output(keyed("a 1 1").window(TumblingEventTimeWindows.of(TEN))
                .apply((key, w, all, out) -> out.collect("" + w)));
        run();
        has(texts, "[0, 10)");
    }

    @Test
    void differsAccumulatorsAreMergedInTheOrderOfTime() throws Exception {
        List<?> sliding = test.output(keyed("a 7 1", "a 2 2").window(SlidingEventTimeWindows.of(TEN, FIVE)).reduce((a, b) -> b)
                .map(Event::number));
        List<?> sessions = test.output(keyed("b 2 1", "b 5 1", "b 9 1", "b 7 1")
                .window(EventTimeSessionWindows.withGap(Duration.ofMillis(3)))
                .sum("number").map(sum -> sum.time() + "=" + sum.number()));
        run();
        has(sliding, "2", "1", "1");
        has(sessions, "2=4");
    }

    @Test
    void differsAValueOfStateChangesOnlyByUpdate() throws Exception {
        List<?> numbers = test.output(keyed("a 1 1").map(new RichMapFunction<Event, Integer>() {
            private final ValueStateDescriptor<Reading> kept = new ValueStateDescriptor<>("kept", Reading.class);

            @Override
            public Integer map(Event event) throws Exception {
                ValueState<Reading> state = getRuntimeContext().getState(kept);
                state.update(Reading.of("a", 0, 1));
                state.value().number = 2;
                return state.value().number;
            }
        }));
        run();
        has(numbers, "1");
    }

    @Test
    void differsTimersAtTheEndOfTheInputAreLimited() throws Exception {
        List<?> fired = test.output(keyed("a 1 1").process(new KeyedProcessFunction<String, Event, Long>() {
            @Override
            public void processElement(Event event, Context ctx, Collector<Long> out) {
                ctx.timerService().registerEventTimeTimer(1);
            }

            @Override
            public void onTimer(long time, OnTimerContext ctx, Collector<Long> out) {
                ctx.timerService().registerEventTimeTimer(time + 1);
                out.collect(time);
            }
        }));
        run();
        assertEquals(1_001, fired.size());
    }

    @Test
    void differsOpenIsCalledOnceMore() throws Exception {
        java.util.function.IntSupplier opened = new java.util.concurrent.atomic.AtomicInteger()::incrementAndGet; // shared by the copies
        List<?> calls = test.output(keyed("a 1 1").map(new RichMapFunction<Event, Integer>() {
            private int number;

            @Override
            public void open(OpenContext context) {
                number = opened.getAsInt();
            }

            @Override
            public Integer map(Event event) {
                return number;
            }
        }));
        run();
        has(calls, "2");
    }

    @Test
    void differsAMapStateHoldsNoNull() {
        test.output(keyed("a 1 1").map(new RichMapFunction<Event, Event>() {
            private final MapStateDescriptor<String, String> names = new MapStateDescriptor<>("names", Types.STRING, Types.STRING);

            @Override
            public Event map(Event event) throws Exception {
                getRuntimeContext().getMapState(names).put("a", null);
                return event;
            }
        }));
        assertTrue(assertThrows(Exception.class, this::run).getMessage().contains("cannot hold null"));
    }
}
