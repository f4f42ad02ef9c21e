package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.functions.CheckpointedFunction;
import io.holdfast.functions.SourceFunction;
import io.holdfast.simple.v1.*;
import io.holdfast.types.Types;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.*;
import java.util.concurrent.CancellationException;
import java.util.concurrent.ExecutionException;

/**
 * Runs one instance of a SourceFunction, and cuts the function's output into pages. A page's cursor is a list that holds the
 * number of instances, followed by the name and the content of each operator state. The checkpoint lock is always taken before
 * {@link #monitor}.
 */
final class SourceThread implements SourceFunction.SourceContext<Object> {
    private record Emitted(byte[] value, long timestamp) {}

    private static final int PAGE_BYTES = 1 << 20;
    /**
     * The size of a page at which the source fails. A page can outgrow its usual size, because it cannot end until a poll gets
     * the checkpoint lock.
     */
    private static final int MOST_PAGE_BYTES = 64 << 20;
    private static final int VALUE_OVERHEAD = 48;
    private static final int CURSOR_BYTES = 2 << 10;
    /**
     * How long the source must emit nothing before the first empty page is sent. An empty page tells the node that the source has
     * caught up.
     */
    private static final int SILENCE_MS = 1_000;
    private static final int IDLE_POLL_MS = 10;
    private static final int CANCEL_MS = 3_000;

    private final SourceReader reader;
    private final Task task;
    private final SourceFunction<Object> function;
    private final Thread thread;
    private final Object checkpointLock = new Object();
    private long snapshots;
    private boolean idle;

    /** Guards the fields below. */
    private final Object monitor = new Object();
    private List<Emitted> page = new ArrayList<>();
    private long bytes;
    private int limit;
    /** Set while a poll waits for the checkpoint lock. The function must then be allowed to run until it releases that lock. */
    private boolean cutting;
    private boolean ended;
    private boolean cancelled;
    private Throwable failure;

    @SuppressWarnings("unchecked")
    SourceThread(SourceReader reader, Node code, int instances, Poll first) throws Exception {
        this.reader = reader;
        task = Task.opened(code, restored(code, instances, first));
        function = (SourceFunction<Object>) task.stages.get(0).function;
        limit = first.getLimit();
        thread = new Thread(this::run, "holdfast-source-" + first.getSplit());
        thread.setDaemon(true);
        thread.start();
    }

    private static Open restored(Node code, int instances, Poll first) throws IOException {
        List<byte[]> cursor = Port.BYTES_LIST.decode(first.getCursor().toByteArray());
        int before = cursor.isEmpty() ? instances : Types.INT.decode(cursor.get(0));
        if (before != instances) {
            throw new IllegalStateException("the source had " + before + " instances and now has " + instances + ", but its state cannot "
                    + "be redistributed: call setParallelism(" + before + ") on the source, or give it a new uid");
        }
        Map<String, ByteString> states = new HashMap<>();
        for (int i = 1; i < cursor.size(); i += 2) {
            states.put(Types.STRING.decode(cursor.get(i)), ByteString.copyFrom(cursor.get(i + 1)));
        }
        Open.Builder open = Open.newBuilder().setSubtaskIndex(Integer.parseInt(first.getSplit())).setParallelism(instances);
        for (State state : code.step.getFunction().getOperatorStatesList()) {
            open.addOperatorStates(states.getOrDefault(state.getName(), ByteString.EMPTY));
        }
        return open.setRestored(!cursor.isEmpty()).build();
    }

    private ByteString snapshot() throws Exception {
        List<ByteString> states = task.operatorStates.snapshot(function, ++snapshots);
        List<byte[]> parts = new ArrayList<>(List.of(Types.INT.encode(task.open.getParallelism())));
        for (int i = 0; i < states.size(); i++) {
            parts.addAll(List.of(Types.STRING.encode(task.declared.getOperatorStates(i).getName()), states.get(i).toByteArray()));
        }
        byte[] cursor = Port.BYTES_LIST.encode(parts);
        if (cursor.length > CURSOR_BYTES) {
            throw new IllegalStateException("the state of a SourceFunction may have " + CURSOR_BYTES + " bytes, but has " + cursor.length
                    + ": write a CursorSource, where this limit applies to each split");
        }
        return ByteString.copyFrom(cursor);
    }

    private void run() {
        Throwable thrown = null;
        try {
            function.run(this);
        } catch (Throwable e) {
            thrown = e;
        }
        synchronized (monitor) {
            failure = thrown;
            ended = true;
            monitor.notifyAll();
        }
    }

    @Override
    public void collectWithTimestamp(Object element, long timestamp) {
        try {
            byte[] value = reader.encode(element);
            awaitRoom();
            synchronized (checkpointLock) {
                synchronized (monitor) {
                    page.add(new Emitted(value, timestamp));
                    bytes += value.length + VALUE_OVERHEAD;
                    monitor.notifyAll();
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the checkpoint lock. Java's locks are not fair, so the function first yields to a waiting poll. */
    @Override
    public Object getCheckpointLock() {
        if (Thread.currentThread() == thread) {
            awaitRoom();
        }
        return checkpointLock;
    }

    private void awaitRoom() {
        synchronized (monitor) {
            try {
                while (!cancelled && (cutting ? !Thread.holdsLock(checkpointLock) : page.size() >= limit || bytes >= PAGE_BYTES)) {
                    monitor.wait();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CancellationException("the source was interrupted");
            }
            if (cancelled) {
                throw new CancellationException("the source was cancelled");
            } else if (bytes > MOST_PAGE_BYTES) {
                throw new IllegalStateException("the source has emitted 64 MiB without letting the job take the checkpoint lock: emit "
                        + "fewer values at a time, and call getCheckpointLock() for each synchronized block");
            }
        }
    }

    /** Passes the function's emitted values to the reader, and returns the cursor that follows those values. */
    Polled poll(int wanted) throws Exception {
        boolean hasState = function instanceof CheckpointedFunction;
        synchronized (monitor) {
            if (page.isEmpty() && !ended && !idle) {
                monitor.wait(SILENCE_MS);
            }
            limit = wanted;
            cutting = hasState;
            monitor.notifyAll();
        }
        Polled.Builder polled = Polled.newBuilder();
        List<Emitted> values;
        synchronized (hasState ? checkpointLock : monitor) {
            polled.setCursor(hasState ? snapshot() : ByteString.EMPTY);
            values = takePage(polled);
        }
        values.forEach(emitted -> reader.add(emitted.value, emitted.timestamp));
        idle = values.isEmpty();
        return polled.setWaitMs(idle ? IDLE_POLL_MS : 0).build();
    }

    private List<Emitted> takePage(Polled.Builder polled) throws Exception {
        synchronized (monitor) {
            if (failure != null) {
                throw failure instanceof Exception e ? e : new ExecutionException(failure);
            }
            List<Emitted> taken = page;
            page = new ArrayList<>();
            bytes = 0;
            cutting = false;
            polled.setEnd(ended);
            monitor.notifyAll();
            return taken;
        }
    }

    void close() throws Exception {
        synchronized (monitor) {
            cancelled = true;
            monitor.notifyAll();
        }
        Task.closeAll(List.of(function::cancel, thread::interrupt, () -> thread.join(CANCEL_MS), task::close));
    }
}
