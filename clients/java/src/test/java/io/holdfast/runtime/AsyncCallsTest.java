package io.holdfast.runtime;

import static io.holdfast.functions.RetryPredicates.*;
import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.*;
import io.holdfast.functions.AsyncRetryStrategies.*;
import io.holdfast.simple.v1.*;
import io.holdfast.types.Types;
import java.io.IOException;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class AsyncCallsTest {
    private static final long NEVER = Long.MAX_VALUE;

    private final List<Integer> called = new ArrayList<>();
    private final Deque<Runnable> waiting = new ArrayDeque<>();
    private Task task;

    /** Returns the results for a batch of the values 0 to 5, with a capacity of 3. */
    private List<Integer> results(long timeoutNanos, AsyncRetryStrategy<Integer> retry, AsyncFunction<Integer, Integer> f)
            throws Exception {
        Graph graph = new Graph(() -> new Modes(false, false, false), null);
        Node node = graph.detached(Types.INT, Types.INT, f, (function, value, out) -> { });
        node.async = new AsyncCalls.Spec(timeoutNanos, retry);
        node.declare(declared -> declared.setCapacity(3));
        graph.compile();
        Answer.Builder answer = Answer.newBuilder();
        task = new Task(node, Open.getDefaultInstance(), new References(), answer::mergeFrom);
        task.handle(Call.newBuilder().setKind(CallKind.CALL_KIND_OPEN).build());
        ColumnWriter values = new ColumnWriter();
        for (int i = 0; i < 6; i++) {
            values.add(Types.INT.encode(i));
        }
        task.handle(Call.newBuilder().setKind(CallKind.CALL_KIND_RECORDS)
                .setRecords(Records.newBuilder().setCount(6).setValues(values.take())).build());
        Records records = answer.getOutputs(0).getRecords();
        List<Integer> results = new ArrayList<>();
        for (int i = 0; i < records.getCount(); i++) {
            results.add(new ColumnReader(records.getValues()).get(i, Types.INT));
        }
        return results;
    }

    @Test
    void callsOverlapAndResultsKeepTheirOrder() throws Exception {
        assertEquals(List.of(1, 2, 2, 4, 5, 5), results(NEVER, null, (n, result) -> {
            waiting.push(() -> result.complete(Collections.nCopies(n % 3, n)));
            if (n % 3 == 2) {
                waiting.forEach(Runnable::run); // newest first, and the older ones for a second time
            }
        }));
    }

    @Test
    void aTimeoutFailsTheRecordAndNoCallExceedsTheCapacity() {
        assertThrows(TimeoutException.class, () -> results(1, null, (n, result) -> called.add(n)));
        assertEquals(List.of(0, 1, 2), called);
    }

    @Test
    void aTimeoutEndsRetriesAndMayHaveAResult() throws Exception {
        var retry = new FixedDelayRetryStrategyBuilder<Integer>(9, 3_600_000).ifResult(results -> true).build();
        assertEquals(List.of(0, -1, -2, -3, -4, -5), results(1, retry, new AsyncFunction<>() {
            @Override
            public void asyncInvoke(Integer n, ResultFuture<Integer> result) {
                result.complete(List.of(n));
            }

            @Override
            public void timeout(Integer n, ResultFuture<Integer> result) {
                result.complete(List.of(-n));
            }
        }));
    }

    @Test
    void anErrorIsRetriedAndThenNamesItsRecord() {
        var retry = new FixedDelayRetryStrategyBuilder<Integer>(2, 0).ifException(IOException.class::isInstance).build();
        assertThrows(IOException.class, () -> results(NEVER, retry, AsyncFunction.of(n -> {
            called.add(n);
            return n == 4 ? CompletableFuture.<Integer>failedFuture(new IOException()).copy() : CompletableFuture.completedFuture(n);
        })));
        assertEquals(4, task.batch.index);
        assertEquals(List.of(0, 1, 2, 3, 4, 4, 4, 5), called.stream().sorted().toList());
    }

    @Test
    void pausesGrowUpToTheirLimit() {
        var retry = new ExponentialBackoffDelayRetryStrategyBuilder<Integer>(9, 100, 350, 2).ifResult(EMPTY_RESULT_PREDICATE).build();
        assertArrayEquals(new long[] {100, 200, 350}, IntStream.of(1, 2, 3).mapToLong(retry::getBackoffTimeMillis).toArray());
        assertTrue(retry.appliesTo(List.of(), null));
        assertFalse(retry.appliesTo(null, new IOException()));
    }
}
