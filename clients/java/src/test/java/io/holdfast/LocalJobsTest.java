package io.holdfast;

import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.io.IOException;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The test helper, and what only a test that moves time can show. */
class LocalJobsTest extends FlinkJobs {
    private final StreamTest.Input<Event> input = test.input();

    @Override
    void run() throws Exception {
        test.watermark(Long.MAX_VALUE);
    }

    @AfterEach
    void close() {
        test.close();
    }

    private void send(String key, long time, int number) throws Exception {
        input.send(new Event(key, time, number), time);
    }

    @Test
    void lateValuesRepeatTheirWindowOrGoAside() throws Exception {
        OutputTag<Event> late = new OutputTag<>("late");
        SingleOutputStreamOperator<String> windows = input.stream().keyBy(Event::key).window(TumblingEventTimeWindows.of(TEN))
                .allowedLateness(TEN).sideOutputLateData(late).process(new Numbers<>());
        List<?> results = test.output(windows);
        List<Event> aside = test.output(windows.getSideOutput(late));
        send("a", 1, 1);
        test.watermark(8);
        has(results);
        test.watermark(9);
        send("a", 2, 2);
        test.watermark(19);
        send("a", 3, 3);
        assertEquals(List.of("a [0, 10) [1]", "a [0, 10) [1, 2]"), results);
        assertEquals(List.of(new Event("a", 3, 3)), aside);
    }

    @Test
    void aWindowJoinEmitsItsPairsAgainWithinItsLateness() throws Exception {
        StreamTest.Input<Event> right = test.input();
        DataStream<String> pairs = input.stream().join(right.stream()).where(Event::key).equalTo(Event::key).leftOuter()
                .window(TumblingEventTimeWindows.of(TEN)).allowedLateness(TEN)
                .apply((a, b) -> a.number() + "+" + (b == null ? 0 : b.number()));
        List<String> all = test.output(pairs);
        List<String> standing = test.standing(pairs);
        send("a", 1, 1);
        test.watermark(9);
        right.send(new Event("a", 2, 2), 2);
        test.watermark(19);
        right.send(new Event("a", 3, 3), 3);
        assertEquals(List.of("1+0", "1+2"), all);
        assertEquals(List.of("1+2"), standing);
    }

    @Test
    void aTestReadsTheStateOfAKey() throws Exception {
        ValueStateDescriptor<Event> last = new ValueStateDescriptor<>("last", Event.class);
        ListStateDescriptor<Integer> all = new ListStateDescriptor<>("all", Types.INT);
        MapStateDescriptor<Integer, Long> times = new MapStateDescriptor<>("times", Types.INT, Types.LONG);
        test.output(input.stream().keyBy(Event::key).map(new RichMapFunction<Event, Event>() {
            @Override
            public Event map(Event event) throws Exception {
                getRuntimeContext().getState(last).update(event);
                getRuntimeContext().getListState(all).add(event.number());
                getRuntimeContext().getMapState(times).put(event.number(), event.time());
                return event;
            }
        }).uid("keep"));
        send("a", 5, 1);
        send("a", 6, 2);
        assertEquals(new Event("a", 6, 2), test.state("keep", last, "a"));
        assertEquals(List.of(1, 2), test.state("keep", all, "a"));
        assertEquals(Map.of(1, 5L, 2, 6L), test.state("keep", times, "a"));
        assertNull(test.state("keep", last, "b"));
        assertThrows(IllegalArgumentException.class, () -> test.state("kepe", last, "a"));
    }

    @Test
    void theClockClosesWindows() throws Exception {
        List<?> results = test.output(input.stream().keyBy(Event::key).window(ProcessingTimeSessionWindows.withGap(TEN))
                .process(new Numbers<>()));
        send("a", 500, 1);
        test.advance(Duration.ofMillis(5));
        send("a", 600, 2);
        has(results);
        test.advance(TEN);
        has(results, "a [0, 15) [1, 2]");
    }

    @Test
    void entriesExpireOneByOneUnlessTheyAreRead() throws Exception {
        MapStateDescriptor<Integer, Boolean> seen = new MapStateDescriptor<>("seen", Types.INT, Types.BOOLEAN);
        seen.enableTimeToLive(StateTtlConfig.newBuilder(TEN).setUpdateType(StateTtlConfig.UpdateType.OnReadAndWrite).build());
        List<?> fresh = test.output(input.stream().keyBy(Event::key).filter(new RichFilterFunction<Event>() {
            @Override
            public boolean filter(Event event) throws Exception {
                MapState<Integer, Boolean> state = getRuntimeContext().getMapState(seen);
                if (state.contains(event.number())) {
                    return false;
                }
                state.put(event.number(), true);
                return true;
            }
        }).map(Event::number));
        send("a", 0, 1);
        send("a", 0, 2);
        test.advance(Duration.ofMillis(9));
        send("a", 0, 1);
        test.advance(Duration.ofMillis(1));
        send("a", 0, 1);
        send("a", 0, 2);
        assertEquals(List.of(1, 2, 2), fresh);
    }

    @Test
    void aRestartKeepsStateAndNotFields() throws Exception {
        StreamTest.Input<String> rules = test.input();
        MapStateDescriptor<String, Integer> limits = new MapStateDescriptor<>("limits", Types.STRING, Types.INT);
        List<?> results = test.output(input.stream().keyBy(Event::key).connect(rules.stream().broadcast(limits))
                .process(new KeyedBroadcastProcessFunction<String, Event, String, String>() {
                    private int calls;

                    @Override
                    public void processElement(Event event, ReadOnlyContext ctx, Collector<String> out) throws Exception {
                        out.collect(ctx.getCurrentKey() + " " + ctx.getBroadcastState(limits).get(event.key()) + " " + ++calls);
                    }

                    @Override
                    public void processBroadcastElement(String key, Context ctx, Collector<String> out) throws Exception {
                        ctx.getBroadcastState(limits).put(key, 7);
                    }
                }));
        send("a", 0, 0);
        rules.send("a");
        send("a", 0, 0);
        test.restart();
        send("a", 0, 0);
        assertEquals(List.of("a null 1", "a 7 2", "a 7 1"), results);
    }

    @Test
    void whatAFunctionThrowsReachesTheTest() {
        input.stream().map(Event::key).map(key -> {
            throw new IOException(key);
        });
        assertEquals("a", assertThrows(IOException.class, () -> send("a", 0, 0)).getMessage());
    }

    @Test
    void stateNeedsAKeyAndADeclaration() {
        RichMapFunction<Event, Long> function = new RichMapFunction<>() {
            @Override
            public Long map(Event event) throws IOException {
                return getRuntimeContext().getState(new ValueStateDescriptor<>("n", Long.class)).value();
            }
        };
        input.stream().filter(event -> event.number() == 0).map(function);
        input.stream().filter(event -> event.number() == 1).keyBy(Event::key).map(function);
        assertTrue(assertThrows(IllegalStateException.class, () -> send("a", 0, 0)).getMessage().contains("call keyBy"));
        assertTrue(assertThrows(IllegalStateException.class, () -> send("a", 0, 1)).getMessage().contains("get it in open"));
    }

    private static final class Sweep extends RichMapFunction<Event, String> {
        private transient MapState<Integer, Integer> map;

        @Override
        public void open(OpenContext context) {
            map = getRuntimeContext().getMapState(new MapStateDescriptor<>("map", Types.INT, Types.INT));
        }

        @Override
        public String map(Event event) throws Exception {
            map.putAll(Map.of(1, 10, 2, 20, 3, 30));
            removeFirst(map.keys().iterator());
            removeFirst(map.values().iterator());
            return map.entries().toString();
        }

        private static void removeFirst(Iterator<Integer> parts) {
            parts.next();
            parts.remove();
        }
    }

    @Test
    void entriesAreRemovedThroughKeysAndValues() throws Exception {
        List<?> left = test.output(input.stream().keyBy(Event::key).map(new Sweep()));
        send("a", 0, 1);
        assertEquals(List.of("[3=30]"), left);
    }

    private static final class Revisions extends ProcessWindowFunction<Event, String, String, TimeWindow> {
        @Override
        public void process(String key, Context context, Iterable<Event> sum, Collector<String> out) {
            out.collect(context.window() + " " + sum.iterator().next().number() + (context.isRevision() ? " " + context.replaces() : ""));
        }
    }

    @Test
    void valuesThatComeAfterAPauseReviseTheirWindows() throws Exception {
        KeyedStream<Event, String> keyed = input.stream().keyBy(Event::key);
        ReduceFunction<Event> sum = (a, b) -> new Event(a.key(), 0, a.number() + b.number());
        List<?> tumbling = test.output(keyed.window(TumblingEventTimeWindows.of(TEN)).reduce(sum, new Revisions()));
        List<?> sessions = test.output(keyed.window(EventTimeSessionWindows.withGap(TEN)).reduce(sum, new Revisions()));
        List<?> counts = test.output(keyed.window(TumblingEventTimeWindows.of(TEN))
                .aggregate(Aggregation.count(), (key, window, one, out) -> out.collect(one + " " + (Revision.of(out) != null))));
        send("a", 1, 1);
        test.idleUntil(50);
        send("a", 2, 2);
        test.watermark(50);
        send("a", 3, 4);
        assertEquals(List.of("[0, 10) 1", "[0, 10) 3 []"), tumbling);
        assertEquals(List.of("[1, 11) 1", "[1, 12) 3 [[1, 11)]"), sessions);
        assertEquals(List.of("[1] false", "[2] true"), counts);
    }

    @Test
    void strictTimeTreatsWhatIsBehindTheWatermarkAsFlinkDoes() throws Exception {
        env.enableStrictTime();
        KeyedStream<Event, String> odd = input.stream().filter(event -> event.number() % 2 == 1).keyBy(Event::key);
        KeyedStream<Event, String> even = input.stream().filter(event -> event.number() % 2 == 0).keyBy(Event::key);
        JoinFunction<Event, Event, String> pair = (left, right) -> left.key();
        List<?> open = test.output(even.intervalJoin(odd).between(Duration.ofMillis(3), Duration.ofMillis(8)).apply(pair));
        List<?> closed = test.output(even.intervalJoin(odd).between(Duration.ofMillis(-3), Duration.ofMillis(5)).apply(pair));
        OutputTag<Event> late = new OutputTag<>("late");
        List<?> inGaps = test.output(even.window(SlidingEventTimeWindows.of(Duration.ofMillis(4), TEN)).sideOutputLateData(late)
                .sum("number").getSideOutput(late).map(Event::key));
        List<?> timers = test.output(even.process(new KeyedProcessFunction<String, Event, String>() {
            @Override
            public void processElement(Event event, Context ctx, Collector<String> out) {
                ctx.timerService().registerEventTimeTimer(event.key().equals("d") ? 55 : 1_000);
            }

            @Override
            public void onTimer(long time, OnTimerContext ctx, Collector<String> out) {
                out.collect(time + " at " + ctx.currentWatermark());
            }
        }));
        send("a", 100, 2);
        test.watermark(106);
        for (Event event : List.of(new Event("a", 106, 1), new Event("c", 107, 1), new Event("c", 104, 2), new Event("d", 5, 2),
                new Event("d", 6, 2))) {
            input.send(event, event.time());
        }
        test.watermark(107);
        has(open, "a");
        has(closed);
        has(inGaps, "c", "d", "d");
        has(timers, "55 at 107");
    }

    @Test
    void theHelperSaysWhenOnlyAClusterCanUndoARecord() throws Exception {
        input.stream().keyBy(Event::key).sum("number").map(sum -> 1 / sum.number()).onRecordError(RecordErrorAction.skip());
        assertTrue(assertThrows(UnsupportedOperationException.class, () -> send("a", 0, 0)).getMessage().contains("needs a cluster"));
    }

    @Test
    void theHelperSaysThatABuiltInOperatorNeedsACluster() {
        input.stream().keyBy(Event::key).distinct(TEN);
        String message = assertThrows(UnsupportedOperationException.class, () -> send("a", 0, 0)).getMessage();
        assertEquals("the operator distinct is built into the nodes, and needs a cluster", message);
    }

    @Test
    void sortFieldsHaveTheFormOfTheProtocol() throws Exception {
        SortOrder<Object> order = SortOrder.ascending(value -> value);
        Object[] fields = {null, true, 7L, 1e10, "é", java.time.Instant.ofEpochMilli(-1), java.time.LocalDate.of(1970, 1, 2)};
        String[] encoded = {"", "b1", "n7", "n1.0E10", "sé", "t-0.001000000", "t86400.000000000"};
        for (int i = 0; i < fields.length; i++) {
            assertEquals(encoded[i], Types.STRING.decode(order.sortField(fields[i])));
        }
        assertTrue(assertThrows(IllegalArgumentException.class, () -> order.sortField(new int[0])).getMessage().contains("to sort by"));
    }

    @Test
    void aRetryEndsAtItsTimeoutAndIsNeverSkipped() throws Exception {
        env.skipFailedRecords();
        input.stream().map(event -> 1 / event.number()).onRecordError(RecordErrorAction.retry().withTimeout(Duration.ofSeconds(1)));
        assertThrows(ArithmeticException.class, () -> send("a", 0, 0));
        assertEquals(List.of(), test.failures());
    }

    @Test
    void differsAnExpiredValueIsSeenForLonger() throws Exception {
        ValueStateDescriptor<Integer> first = new ValueStateDescriptor<>("first", Types.INT);
        first.enableTimeToLive(StateTtlConfig.newBuilder(TEN).returnExpiredIfNotCleanedUp().build());
        List<?> seen = test.output(input.stream().keyBy(Event::key).map(new RichMapFunction<Event, Integer>() {
            @Override
            public Integer map(Event event) throws IOException {
                ValueState<Integer> state = getRuntimeContext().getState(first);
                if (state.value() == null) {
                    state.update(event.number());
                }
                return state.value();
            }
        }));
        for (int number = 1; number <= 3; number++) {
            send("a", 0, number);
            test.advance(TEN);
        }
        has(seen, "1", "1", "1");
    }
}
