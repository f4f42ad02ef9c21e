package io.holdfast.conformance;

import io.holdfast.functions.*;
import io.holdfast.state.*;

/** Emits the numbers below an end, which its instances share. It is written as Flink's manual shows it. */
public class Numbers extends RichParallelSourceFunction<Long> implements CheckpointedFunction {
    private final long end;
    private long next;
    private volatile boolean running = true;
    private transient ListState<Long> state;

    public Numbers(long end) {
        this.end = end;
    }

    @Override
    public void initializeState(FunctionInitializationContext context) throws Exception {
        state = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("next", Long.class));
        next = context.isRestored() ? state.get().iterator().next() : getRuntimeContext().getIndexOfThisSubtask();
    }

    @Override
    public void snapshotState(FunctionSnapshotContext context) throws Exception {
        state.clear();
        state.add(next);
    }

    @Override
    public void run(SourceContext<Long> context) {
        Object lock = context.getCheckpointLock();
        while (running && next < end) {
            synchronized (lock) {
                context.collectWithTimestamp(next, next);
                next += getRuntimeContext().getNumberOfParallelSubtasks();
            }
        }
    }

    @Override
    public void cancel() {
        running = false;
    }
}
