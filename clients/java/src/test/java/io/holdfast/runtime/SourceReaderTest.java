package io.holdfast.runtime;

import static org.junit.jupiter.api.Assertions.*;

import com.google.protobuf.ByteString;
import io.holdfast.conformance.Numbers;
import io.holdfast.connectors.CursorSource;
import io.holdfast.connectors.Page;
import io.holdfast.simple.v1.*;
import io.holdfast.types.Types;
import java.util.*;
import java.util.stream.LongStream;
import org.junit.jupiter.api.*;

@Timeout(60)
class SourceReaderTest {
    private final Graph graph = new Graph(() -> new Modes(false, false, false), null);
    private final Answer.Builder answer = Answer.newBuilder();
    private ByteString cursor = ByteString.EMPTY;
    private Task task;

    private void start(Object function) throws Exception {
        Node node = graph.source(function, Types.LONG, 0);
        graph.compile();
        task = new Task(node, Open.getDefaultInstance(), new References(), answer::mergeFrom);
    }

    /** Returns the timestamps of the next page. */
    private List<Long> poll() throws Exception {
        answer.clear();
        task.handle(Call.newBuilder().setKind(CallKind.CALL_KIND_POLL)
                .setPoll(Poll.newBuilder().setSplit("0").setCursor(cursor).setLimit(10)).build());
        cursor = answer.getPolled().getCursor();
        return answer.getOutputsList().stream().flatMap(output -> output.getRecords().getTimestampsList().stream()).toList();
    }

    private void drain() throws Exception {
        while (!answer.getPolled().getEnd()) {
            poll();
        }
    }

    @AfterEach
    void close() throws Exception {
        task.close();
    }

    @Test
    void aPageThatWouldRepeatSuspendsTheJob() throws Exception {
        start((CursorSource<Long>) (split, at, limit) -> Page.of(List.of(1L), at.isEmpty() ? "last" : null));
        assertEquals(1, poll().size());
        assertTrue(task.failure(assertThrows(Exception.class, this::poll)).getUnreadable());
    }

    @Test
    void aSourceFunctionResumesExactlyAfterAnyPage() throws Exception {
        start(new Numbers(Long.MAX_VALUE));
        long next = 0;
        for (int page = 0; page < 60; page++) {
            for (long number : poll()) {
                assertEquals(next++, number);
            }
            if (page % 3 == 0) {
                task.close();
            }
        }
        assertNotEquals(0, next);
    }

    @Test
    void stateIsNotGivenToAnotherNumberOfInstances() throws Exception {
        start(new Numbers(Long.MAX_VALUE));
        poll();
        task.close();
        graph.parallelism = 2;
        assertTrue(assertThrows(IllegalStateException.class, this::poll).getMessage().contains("setParallelism(1)"));
    }

    @Test
    void aSourceThatKeepsTheLockDoesNotFillTheMemory() throws Exception {
        start(new Numbers(0) {
            @Override
            public void run(SourceContext<Long> context) {
                synchronized (context.getCheckpointLock()) {
                    LongStream.range(0, 10_000_000).forEach(context::collect);
                }
            }
        });
        assertTrue(assertThrows(IllegalStateException.class, this::drain).getMessage().contains("checkpoint lock"));
    }

    @Test
    void anExceptionOfRunIsNotTheEnd() throws Exception {
        start(new Numbers(0) {
            @Override
            public void run(SourceContext<Long> context) {
                throw new ArithmeticException();
            }
        });
        assertThrows(ArithmeticException.class, this::drain);
    }
}
