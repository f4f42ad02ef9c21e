package io.holdfast;

import static java.util.Collections.nCopies;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.holdfast.functions.Collector;
import io.holdfast.functions.KeyedProcessFunction;
import io.holdfast.time.EventTimeSessionWindows;
import io.holdfast.time.TumblingEventTimeWindows;
import io.holdfast.time.WindowAssigner;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Results that are withdrawn, in the test helper. */
class WithdrawalsTest {
    private static final Duration SECOND = Duration.ofSeconds(1);

    private final StreamTest test = new StreamTest();
    private final StreamTest.Input<String> words = test.input();
    private final StreamTest.Input<String> others = test.input();

    @AfterEach
    void close() {
        test.close();
    }

    private static KeyedStream<String, String> byLetter(DataStream<String> texts) {
        return texts.keyBy(text -> text.substring(0, 1));
    }

    /** Returns texts such as "a2" for two words with an a in one second. */
    private DataStream<String> counts(Duration lateness) {
        return byLetter(words.stream()).window(TumblingEventTimeWindows.of(SECOND)).allowedLateness(lateness)
                .aggregate(Aggregation.count(), (key, window, count, out) -> out.collect(key + count.iterator().next()));
    }

    private static DataStream<String> lists(DataStream<String> counts, WindowAssigner windows) {
        return byLetter(counts).window(windows).apply((key, window, all, out) -> out.collect(window + " " + String.join(" ", all)));
    }

    @Test
    void aLaterWindowWaitsForTheLatenessOfTheFirst() throws Exception {
        DataStream<String> minutes = lists(counts(Duration.ofSeconds(5)), TumblingEventTimeWindows.of(Duration.ofMinutes(1)));
        List<String> standing = test.standing(minutes);
        List<String> once = test.output(minutes.finalResults());
        words.send("a", 59_000);
        test.watermark(63_000);
        words.send("a", 59_500);
        words.send("b", 59_500);
        assertEquals(List.of("[0, 60000) a2", "[0, 60000) b1"), standing);
        assertEquals(List.of(), once);
        test.watermark(65_000);
        assertEquals(standing, once);
    }

    @Test
    void aSessionSplitsWhenTheValueThatHeldItTogetherIsWithdrawn() throws Exception {
        DataStream<String> sessions = lists(counts(Duration.ZERO).filter("a1"::equals),
                EventTimeSessionWindows.withGap(Duration.ofMillis(1500)));
        List<String> standing = test.standing(sessions);
        List<String> once = test.output(sessions.finalResults());
        for (long time : List.of(0, 1000, 2000)) {
            words.send("a", time);
        }
        test.idleUntil(60_000);
        assertEquals(List.of("[999, 4499) a1 a1 a1"), standing);
        words.send("a", 1001);
        test.watermark(Long.MAX_VALUE);
        assertEquals(List.of("[999, 2499) a1", "[2999, 4499) a1"), standing);
        assertEquals(standing, once);
    }

    @Test
    void aLatePartnerWithdrawsTheResultWithoutOne() throws Exception {
        DataStream<String> joined = byLetter(words.stream()).intervalJoin(byLetter(others.stream())).between(Duration.ZERO, SECOND)
                .leftOuter().apply((order, payment) -> order + " " + payment);
        List<String> all = test.output(joined);
        List<String> once = test.output(joined.finalResults());
        words.send("a", 100);
        words.send("b", 100);
        test.idleUntil(5000);
        others.send("a paid", 500);
        assertEquals(List.of("a null", "b null", "a a paid"), all);
        assertEquals(List.of(), once);
        test.watermark(5000);
        assertEquals(List.of("a a paid", "b null"), once);
    }

    @Test
    void aFullJoinWithdrawsOnBothSides() throws Exception {
        List<String> once = test.output(byLetter(words.stream()).intervalJoin(byLetter(others.stream())).between(Duration.ZERO, SECOND)
                .fullOuter().apply((order, payment) -> order + " " + payment).finalResults());
        words.send("a1", 100);
        others.send("b2", 600);
        others.send("c2", 700);
        test.idleUntil(5000);
        others.send("a2", 500);
        words.send("b1", 100);
        test.watermark(5000);
        assertEquals(List.of("a1 a2", "b1 b2", "null c2"), once);
    }

    @Test
    void anAsOfJoinIsRevisedByARowThatComesLater() throws Exception {
        DataStream<String> joined = byLetter(words.stream()).joinTableAsOf(byLetter(others.stream()))
                .apply((order, rate) -> order + " " + rate);
        List<String> once = test.output(joined.finalResults());
        others.send("a=1", 1);
        words.send("a1", 100);
        words.send("a2", 300);
        test.idleUntil(5000);
        others.send("a=2", 200);
        test.watermark(Long.MAX_VALUE);
        assertEquals(List.of("a1 a=1", "a2 a=2"), once);
    }

    @Test
    void theLongestWaitPassesAValueOnAndThenItsChange() throws Exception {
        List<String> once = test.output(counts(Duration.ZERO).finalResults(Duration.ofMinutes(1)));
        words.send("a", 100);
        test.idleUntil(5000);
        test.advance(Duration.ofSeconds(59));
        assertEquals(List.of(), once);
        test.advance(SECOND);
        words.send("a", 200);
        test.watermark(Long.MAX_VALUE);
        assertEquals(List.of("a1", "a2"), once);
    }

    /** Returns the outputs of a keyed function, an asynchronous call and a count window that pass their values on. */
    private List<List<String>> consumersOf(DataStream<String> counts) {
        DataStream<String> same = counts.map(text -> text).rebalance().map(text -> text);
        DataStream<String> called = AsyncDataStream.orderedWait(same, (text, result) -> result.complete(List.of(text)), 1, MINUTES);
        return List.of(test.output(byLetter(same).map(text -> text)), test.output(called),
                test.output(byLetter(same).countWindow(1).reduce(String::concat)));
    }

    @Test
    void whatCannotTakeAResultBackGetsItOnceUnlessItAsksForRevisions() throws Exception {
        DataStream<String> counts = counts(Duration.ZERO);
        List<List<String>> each = consumersOf(counts.withRevisions());
        List<List<String>> once = consumersOf(counts);
        List<String> keyedFirst = test.output(byLetter(counts).withRevisions().reduce(String::concat));
        words.send("a", 100);
        test.idleUntil(5000);
        words.send("a", 200);
        test.watermark(999);
        assertEquals(nCopies(3, List.of("a2")), once);
        assertEquals(nCopies(3, List.of("a1", "a2")), each);
        assertEquals(List.of("a1", "a1a2"), keyedFirst);
    }

    @Test
    void resultsWithinTheLatenessPassAnImplicitHold() throws Exception {
        List<List<String>> outputs = consumersOf(counts(Duration.ofSeconds(5)));
        words.send("a", 100);
        test.watermark(999);
        words.send("a", 200);
        assertEquals(nCopies(3, List.of("a1", "a2")), outputs);
    }

    @Test
    void theClockEndsNoWaitOfAKeyedFunction() throws Exception {
        List<String> output = test.output(byLetter(counts(Duration.ZERO)).map(text -> text));
        words.send("a", 1100);
        words.send("a", 1200);
        test.idleUntil(5000);
        test.advance(Duration.ofHours(1));
        words.send("a", 100);
        assertEquals(List.of(), output);
        test.watermark(2000);
        assertEquals(List.of("a1", "a2"), output);
    }

    /** Emits the key a second after each value. */
    private static final class Alarm extends KeyedProcessFunction<String, String, String> {
        @Override
        public void processElement(String word, Context context, Collector<String> out) {
            context.timerService().registerEventTimeTimer(context.timestamp() + 1000);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) {
            out.collect(context.getCurrentKey());
        }
    }

    @Test
    void timersWaitForTheDataOrForTheLongestWaitOfFinal() throws Exception {
        List<String> unlimited = test.output(byLetter(words.stream()).process(new Alarm()));
        List<String> limited = test.output(byLetter(words.stream().finalResults(Duration.ofMinutes(1))).process(new Alarm()));
        words.send("a", 100);
        words.send("b", 200);
        test.idleUntil(5000);
        test.watermark(1100);
        test.advance(Duration.ofMinutes(1));
        assertEquals(List.of("a"), limited);
        test.advance(SECOND);
        assertEquals(List.of("a", "b"), limited);
        assertEquals(List.of("a"), unlimited);
    }

    private List<String> sessionsWithStragglers() throws Exception {
        List<String> sessions = test.output(lists(words.stream(), EventTimeSessionWindows.withGap(Duration.ofMillis(100))));
        words.send("a", 0);
        words.send("b", 90);
        test.watermark(160);
        words.send("a", 80);
        words.send("b", 50);
        test.watermark(Long.MAX_VALUE);
        return sessions;
    }

    @Test
    void aRecordThatMayBelongToAnExpiredSessionIsLate() throws Exception {
        assertEquals(List.of("[0, 100) a", "[90, 190) b"), sessionsWithStragglers());
    }

    @Test
    void sessionsMayOverlapInStrictTime() throws Exception {
        test.env().enableStrictTime();
        assertEquals(List.of("[0, 100) a", "[80, 180) a", "[50, 190) b b"), sessionsWithStragglers());
    }
}
