package io.holdfast;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.*;
import java.math.BigDecimal;
import java.time.*;
import java.util.*;
import org.junit.jupiter.api.Test;

/** Jobs whose values are changed, or are more than plain JSON. The expected results are those of Flink 2.2, and need no setting. */
abstract class ValueJobs extends FailingJobs {
    static class Reading {
        String key;
        long time;
        int number;

        static Reading of(String key, long time, int number) {
            Reading reading = new Reading();
            reading.key = key;
            reading.time = time;
            reading.number = number;
            return reading;
        }

        @Override
        public String toString() {
            return key + "@" + time + "=" + number;
        }
    }

    static class Pay {
        int cents = 1000;

        int fee() {
            return 0;
        }
    }

    static class CardPay extends Pay {
        int percent;

        @Override
        int fee() {
            return cents * percent / 100;
        }
    }

    static class Order {
        Pay pay;
        Object one;
        Map<String, Object> many = new HashMap<>();
        Map<Integer, Integer> counts = new TreeMap<>();
        @JsonIgnore
        int score;
        @JsonFormat(shape = JsonFormat.Shape.STRING, pattern = "yyyy-MM-dd", timezone = "UTC")
        Date day;
        ZonedDateTime zoned;
        java.sql.Timestamp stamp;
        Reading inner;
        short small;
    }

    record Unusual(double nan, double zero, float f, char c, BigDecimal d, Instant i, LocalDateTime l, String s, Long none) {}

    /** Counts the values of each key. */
    static final class Count<T> extends RichMapFunction<T, Integer> {
        private final ValueStateDescriptor<Integer> count = new ValueStateDescriptor<>("count", Types.INT, 0);

        @Override
        public Integer map(T value) throws Exception {
            ValueState<Integer> state = getRuntimeContext().getState(count);
            state.update(state.value() + 1);
            return state.value();
        }
    }

    /** Puts out what the state has, and then stores what a function makes of the value and of that. */
    static final class Kept<T> extends RichFlatMapFunction<Integer, T> {
        private final ValueStateDescriptor<T> descriptor;
        private final JoinFunction<Integer, T, T> next;

        Kept(Class<T> type, JoinFunction<Integer, T, T> next) {
            descriptor = new ValueStateDescriptor<>("kept", type);
            this.next = next;
        }

        @Override
        public void flatMap(Integer value, Collector<T> out) throws Exception {
            ValueState<T> state = getRuntimeContext().getState(descriptor);
            T kept = next.join(value, state.value());
            out.collect(kept);
            state.update(kept);
        }
    }

    static <T> DataStream<String> stamped(DataStream<T> values) {
        return values.process(new ProcessFunction<T, String>() {
            @Override
            public void processElement(T value, Context ctx, Collector<String> out) {
                out.collect(value + " t=" + ctx.timestamp());
            }
        });
    }

    private static CardPay card() {
        CardPay pay = new CardPay();
        pay.percent = 3;
        return pay;
    }

    /** Changes a new order, sends it through keyBy, and shows it. */
    private List<?> sent(Change<Order> change, MapFunction<Order, ?> show) {
        return test.output(env.fromData(1).map(any -> {
            Order order = new Order();
            change.accept(order);
            return order;
        }).returns(Order.class).keyBy(any -> "k").map(show));
    }

    private interface Change<T> extends java.util.function.Consumer<T>, Function {}

    @Test
    void subclassesArrive() throws Exception {
        List<?> inField = sent(order -> order.pay = card(), order -> order.pay.fee());
        List<?> inStream = test.output(env.fromData(1).<Pay>map(any -> card()).returns(Pay.class).keyBy(any -> "k").map(Pay::fee));
        List<?> inState = test.output(env.fromData(1, 2).keyBy(any -> "k")
                .flatMap(new Kept<>(Pay.class, (n, pay) -> n == 1 ? card() : pay)).map(Pay::fee));
        List<?> inWindow = test.output(events("a 1 1", "a 2 2").<Pay>map(any -> card()).returns(Pay.class).keyBy(any -> "k")
                .window(TumblingEventTimeWindows.of(TEN)).reduce((a, b) -> a).map(Pay::fee));
        List<?> inJoin = test.output(events("a 1 1").keyBy(any -> "k")
                .intervalJoin(events("a 1 1").<Pay>map(any -> card()).returns(Pay.class).keyBy(any -> "k")).between(Duration.ZERO, TEN)
                .apply((event, pay) -> pay.fee()));
        run();
        List.of(inField, inStream, inWindow, inJoin).forEach(fees -> has(fees, "30"));
        has(inState, "30", "30");
    }

    @Test
    void fieldsKeepTheirContent() throws Exception {
        List<?> loose = sent(order -> {
            order.one = 5L;
            order.many.put("price", new BigDecimal("12345678901234567.89"));
        }, order -> order.one.equals(5L) + " " + order.many);
        List<?> ignored = sent(order -> order.score = 42, order -> order.score);
        List<?> formatted = sent(order -> order.day = new Date(50_000_000), order -> order.day.getTime());
        List<?> zoned = sent(order -> order.zoned = ZonedDateTime.of(2024, 3, 30, 12, 0, 0, 0, ZoneId.of("Europe/Berlin")),
                order -> order.zoned.getZone() + " " + order.zoned.plusDays(1).toInstant());
        List<?> nanos = sent(order -> order.stamp = java.sql.Timestamp.from(Instant.ofEpochSecond(0, 123_456_789)),
                order -> order.stamp.getNanos());
        List<?> sorted = test.output(env.fromData(3, 1, 2).keyBy(any -> "k").flatMap(new Kept<>(Order.class, (n, before) -> {
            Order order = before == null ? new Order() : before;
            order.counts.put(n, 1);
            return order;
        })).map(order -> order.counts.keySet().toString()));
        Unusual unusual = new Unusual(Double.NaN, -0.0, 0.1f, 'x', new BigDecimal("1.10"), Instant.ofEpochSecond(1, 1),
                LocalDateTime.of(2024, 1, 1, 0, 0, 0, 1), "\0", null);
        List<?> plain = test.output(env.fromData(unusual).keyBy(any -> "k").map(value -> value));
        List<?> nulls = test.output(env.fromData("a", "b").map(x -> x.equals("a") ? null : x).returns(Types.STRING).rebalance()
                .map(x -> x));
        run();
        has(loose, "true {price=12345678901234567.89}");
        has(ignored, "42");
        has(formatted, "50000000");
        has(zoned, "Europe/Berlin 2024-03-31T10:00:00Z");
        has(nanos, "123456789");
        has(sorted, "[3]", "[1, 3]", "[1, 2, 3]");
        has(plain, unusual.toString());
        has(nulls, "null", "b");
    }

    private List<?> emittedTwice() {
        return test.output(env.fromData(1).<Reading>flatMap((any, out) -> {
            Reading reading = Reading.of("a", 0, 10);
            out.collect(reading);
            reading.key = "b";
            out.collect(reading);
        }).map(reading -> reading.key + (reading.number *= 2)));
    }

    @Test
    void aLaterFunctionChangesNeitherStateNorOtherOutputs() throws Exception {
        List<?> twice = emittedTwice();
        OutputTag<Reading> audit = new OutputTag<>("audit");
        SingleOutputStreamOperator<Reading> main = env.fromData(Reading.of("a", 0, 10)).process(new ProcessFunction<Reading, Reading>() {
            @Override
            public void processElement(Reading reading, Context ctx, Collector<Reading> out) {
                out.collect(reading);
                ctx.output(audit, reading);
            }
        });
        List<?> both = test.output(main.map(r -> "main " + (r.number = 0)).union(main.getSideOutput(audit).map(r -> "side " + r.number)));
        List<?> counted = test.output(env.fromData(1, 1, 1).keyBy(any -> "k")
                .flatMap(new Kept<>(Reading.class, (n, before) -> Reading.of("a", 0, before == null ? n : before.number + n)))
                .map(reading -> reading.number *= 100));
        run();
        has(twice, "a20", "b20");
        has(both, "main 0", "side 10");
        has(counted, "100", "200", "300");
    }

    @Test
    void objectReuseSwitchesCopiesOff() throws Exception {
        env.getConfig().enableObjectReuse();
        List<?> twice = emittedTwice();
        run();
        has(twice, "a20", "b40");
    }

    @Test
    void sumsOfNestedAndSmallFieldsAndOfRecords() throws Exception {
        Order order = new Order();
        order.inner = Reading.of("a", 0, 1);
        order.small = 1;
        KeyedStream<Order, String> orders = env.fromData(order, order).keyBy(any -> "k");
        List<?> nested = test.output(orders.sum("inner.number").map(sum -> sum.inner.number));
        List<?> small = test.output(orders.sum("small").map(sum -> sum.small));
        List<?> records = test.output(env.fromData(new Cell(0, 1), new Cell(0, 1)).keyBy(Cell::x).sum("y").map(Cell::y));
        List<?> nan = test.output(env.fromData(Double.NaN, Double.NaN).keyBy(n -> n).map(new Count<>()));
        run();
        List.of(nested, small, records, nan).forEach(sums -> has(sums, "1", "2"));
    }

    @Test
    void timestampsAreAssignedOnBranchesBehindARebalanceAndBehindAUnion() throws Exception {
        env.setParallelism(3);
        WatermarkStrategy<Reading> byTime = WatermarkStrategy.<Reading>forMonotonousTimestamps().withTimestampAssigner((r, any) -> r.time);
        WatermarkStrategy<Reading> byNumber = byTime.withTimestampAssigner((r, any) -> r.number);
        Reading reading = Reading.of("a", 1, 100);
        DataStream<Reading> source = env.fromData(reading);
        List<?> branches = test.output(stamped(source.assignTimestampsAndWatermarks(byTime))
                .union(stamped(source.assignTimestampsAndWatermarks(byNumber))));
        List<?> again = test.output(stamped(env.fromData(reading).assignTimestampsAndWatermarks(byNumber).map(r -> r)
                .assignTimestampsAndWatermarks(byTime)));
        List<?> mapped = test.output(stamped(env.fromData(reading).map(r -> r).rebalance().assignTimestampsAndWatermarks(byTime)));
        List<?> united = test.output(stamped(env.fromData(reading).union(env.fromData(reading)).assignTimestampsAndWatermarks(byTime)));
        run();
        has(branches, "a@1=100 t=1", "a@1=100 t=100");
        has(again, "a@1=100 t=1");
        has(mapped, "a@1=100 t=1");
        has(united, "a@1=100 t=1", "a@1=100 t=1");
    }
}
