package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.functions.*;
import io.holdfast.time.SlidingEventTimeWindows;
import io.holdfast.time.TumblingEventTimeWindows;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Jobs whose functions throw, with the policies for that. */
abstract class FailingJobs extends Jobs {
    /** A service that fails its first calls. It is not serializable, so all copies of a function share it. */
    private static final class Service {
        final Queue<Object> taken = new ConcurrentLinkedQueue<>();
        private final AtomicInteger failures = new AtomicInteger(3);

        <T> T call(T value) {
            if (failures.getAndDecrement() > 0) {
                throw new UncheckedIOException(new IOException("the service is down"));
            }
            taken.add(value);
            return value;
        }
    }

    private static final RecordErrorAction RETRY = RecordErrorAction.retry().withBackoff(Duration.ofMillis(1), TEN).on(IOException.class);

    @Test
    void anOutageIsRetriedAndBadDataIsSkipped() throws Exception {
        Service lookup = new Service();
        Service database = new Service();
        DataStream<Integer> numbers = env.skipFailedRecords().fromData("1", "x", "3")
                .map(text -> lookup.call(Integer.valueOf(text))).onRecordError(RETRY);
        numbers.addSink(new SinkFunction<>() {
            @Override
            public void invoke(Integer value) {
                database.call(value);
            }
        }).onRecordError(RETRY);
        run();
        has(List.copyOf(database.taken), "1", "3");
    }

    @Test
    void thePolicyOfAnOperatorDoesNotCoverTheNext() {
        test.output(env.fromData("x", "0").map(Integer::valueOf).onRecordError(RecordErrorAction.skip()).map(n -> 1 / n));
        String message = assertThrows(Exception.class, this::run).getMessage();
        assertTrue(message.contains("/ by zero"), message);
    }

    @Test
    void oneResultOfAWindowFailsAlone() throws Exception {
        List<?> results = test.output(events("a 5 0", "a 15 2", "a 25 4").keyBy(Event::key).window(TumblingEventTimeWindows.of(TEN))
                .<Integer>apply((key, window, all, out) -> out.collect(100 / all.iterator().next().number()))
                .onRecordError(RecordErrorAction.skip()));
        run();
        has(results, "50", "25");
    }

    /** Divides by each number. Like many functions for Flink's sliding windows, it has a merge that does not work. */
    static class Quotient implements AggregateFunction<Event, Long, Long> {
        @Override
        public Long createAccumulator() {
            return 1000L;
        }

        @Override
        public Long add(Event event, Long quotient) {
            return quotient / event.number();
        }

        @Override
        public Long getResult(Long quotient) {
            return quotient;
        }

        @Override
        public Long merge(Long a, Long b) {
            return a;
        }
    }

    @Test
    void aValueThatCannotBeAddedFailsItsSlidingAndCountWindows() throws Exception {
        env.skipFailedRecords();
        List<?> sliding = test.output(events("a 5 2", "a 15 5", "a 25 0", "a 35 4", "b 5 10").keyBy(Event::key)
                .window(SlidingEventTimeWindows.of(TEN.multipliedBy(2), TEN)).aggregate(new Quotient()));
        List<?> counted = test.output(events("a 0 2", "a 0 5", "a 0 0", "a 0 1", "a 0 4", "a 0 10").keyBy(Event::key).countWindow(2)
                .aggregate(new Quotient()));
        run();
        has(sliding, "500", "100", "250", "100", "100");
        has(counted, "100", "25");
    }

    @Test
    void onePairOfAJoinFailsAlone() throws Exception {
        env.skipFailedRecords();
        JoinFunction<Event, Event, Integer> divide = (left, right) -> 100 / left.number();
        List<?> waited = test.output(events("a 1 1", "a 2 0", "a 3 2").keyBy(Event::key).joinTable(events("a 0 0").keyBy(Event::key))
                .apply(divide));
        List<?> unmatched = test.output(events("a 1 1", "a 1 0", "a 1 2").keyBy(Event::key).intervalJoin(events("b 0 0").keyBy(Event::key))
                .between(Duration.ZERO, TEN).leftOuter().apply(divide));
        List<?> ofOneRecord = test.output(events("a 1 1", "a 1 0", "a 1 2").keyBy(Event::key).intervalJoin(events("a 2 0")
                .keyBy(Event::key))
                .between(Duration.ZERO, TEN).apply(divide));
        List<?> ofTheOther = test.output(events("a 1 0").keyBy(Event::key).intervalJoin(events("a 2 1", "a 2 0", "a 2 2").keyBy(Event::key))
                .between(Duration.ZERO, TEN).apply((left, right) -> divide.join(right, left)));
        run();
        has(ofOneRecord, "100", "50");
        has(ofTheOther, "100", "50");
        has(waited, "100", "50");
        has(unmatched, "100", "50");
    }
}
