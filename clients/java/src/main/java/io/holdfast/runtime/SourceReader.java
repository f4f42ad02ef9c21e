package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.connectors.CursorSource;
import io.holdfast.connectors.Page;
import io.holdfast.functions.ParallelSourceFunction;
import io.holdfast.simple.v1.*;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.util.*;
import java.util.stream.IntStream;

/**
 * Answers the calls for a program-defined source (rule S24). Each copy of the source's function lives in an inner {@link Task}.
 */
final class SourceReader {
    private final Task task;
    private final Node code;
    private final TypeInformation<Object> type;
    /** The instances of a SourceFunction, by split. */
    private final Map<String, SourceThread> threads = new HashMap<>();
    private final ColumnWriter values = new ColumnWriter();
    private final Records.Builder records = Records.newBuilder();
    /** The task of a CursorSource; null until it is first needed. */
    private Task inner;

    @SuppressWarnings("unchecked")
    SourceReader(Task task) {
        this.task = task;
        code = task.node.source;
        type = (TypeInformation<Object>) code.arguments.get(0).type();
    }

    List<String> splits() throws Exception {
        if (!(code.function instanceof CursorSource<?>)) {
            return IntStream.range(0, instances()).mapToObj(String::valueOf).toList();
        }
        try {
            return List.copyOf(cursorSource().splits());
        } finally {
            close();
        }
    }

    private int instances() {
        int parallelism = task.node.parallelism() != 0 ? task.node.parallelism() : code.graph.parallelism;
        return code.function instanceof ParallelSourceFunction<?> ? parallelism : 1;
    }

    private CursorSource<?> cursorSource() throws Exception {
        if (inner == null) {
            inner = Task.opened(code, task.open.toBuilder().setParallelism(Math.max(task.open.getParallelism(), 1)).build());
        }
        return (CursorSource<?>) inner.stages.get(0).function;
    }

    Polled poll(Poll poll) throws Exception {
        if (!(code.function instanceof CursorSource<?>)) {
            if (!threads.containsKey(poll.getSplit())) {
                threads.put(poll.getSplit(), new SourceThread(this, code, instances(), poll));
            }
            return threads.get(poll.getSplit()).poll(poll.getLimit());
        }
        Page<?> page = Objects.requireNonNull(cursorSource().read(poll.getSplit(), poll.getCursor().toStringUtf8(), poll.getLimit()),
                "read returned null: return a Page, which may be empty");
        boolean hasMoved = !page.cursor().isEmpty() && !page.cursor().equals(poll.getCursor().toStringUtf8());
        if (!hasMoved && !page.end() && !page.values().isEmpty()) {
            throw new Rows.MismatchException("the page has values but no new cursor, so it would be read again for ever; "
                    + "return the cursor after these values, or Page.last for the last page", null);
        }
        for (Object value : page.values()) {
            add(encode(value), 0);
        }
        return Polled.newBuilder().setCursor(ByteString.copyFromUtf8(page.cursor())).setEnd(page.end())
                .setWaitMs(Durations.atLeast(0, "the wait after a page", page.pause())).build();
    }

    /** Encodes a value. Any thread may call this method. */
    byte[] encode(Object value) throws IOException {
        byte[] bytes = type.encode(Objects.requireNonNull(value, "a value of a source is null"));
        Task.checkSize(bytes.length, Task.ROW_BYTES);
        return bytes;
    }

    void add(byte[] value, long timestamp) {
        records.addTimestamps(timestamp);
        task.grew(values.add(value));
    }

    /** Moves the records that were added into an answer. */
    void take(Answer.Builder answer) {
        if (records.getTimestampsCount() > 0) {
            answer.addOutputs(Output.newBuilder().setRecords(records.setCount(records.getTimestampsCount()).setValues(values.take())));
            records.clear();
        }
    }

    void close() throws Exception {
        List<AutoCloseable> all = new ArrayList<>();
        threads.values().forEach(thread -> all.add(thread::close));
        threads.clear();
        if (inner != null) {
            all.add(inner::close);
        }
        Task.closeAll(all);
    }
}
