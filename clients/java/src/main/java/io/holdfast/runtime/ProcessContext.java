package io.holdfast.runtime;

import io.holdfast.functions.AbstractProcessFunction;
import io.holdfast.functions.OutputTag;
import io.holdfast.simple.v1.CallKind;
import io.holdfast.simple.v1.TimerOperation;
import io.holdfast.state.BroadcastState;
import io.holdfast.state.MapStateDescriptor;
import io.holdfast.time.TimeDomain;
import io.holdfast.time.TimerService;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.Objects;

/** The context that a process function gets with the current value or timer. */
final class ProcessContext extends AbstractProcessFunction<Object, Object>.OnTimerContext implements TimerService {
    /** A dummy enclosing instance. The context classes are inner classes of functions only to inherit their type arguments. */
    private static final AbstractProcessFunction<Object, Object> OUTER = new AbstractProcessFunction<>() {};

    private final Task task;
    private final Stage<Object> stage;
    private final TypeInformation<?> keyType;
    /** The name of the timers that this service sets and deletes, or null. */
    private final byte[] name;

    ProcessContext(Task task, Stage<Object> stage, boolean first) {
        this(task, stage, first ? task.node.keyType() : null, null);
    }

    private ProcessContext(Task task, Stage<Object> stage, TypeInformation<?> keyType, byte[] name) {
        OUTER.super();
        this.task = task;
        this.stage = stage;
        this.keyType = keyType;
        this.name = name;
    }

    @Override
    public TimerService named(String timerName) {
        if (timerName.indexOf(0) >= 0) {
            throw new IllegalArgumentException("the name of a timer must not contain the character U+0000");
        }
        return new ProcessContext(task, stage, keyType, timerName.isEmpty() ? null : timerName.getBytes(StandardCharsets.UTF_8));
    }

    @Override
    public String timerName() {
        try {
            return Objects.requireNonNullElse(task.batch.values.get(task.batch.index, Types.STRING), "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public Long timestamp() {
        return task.batch.timestamp == Long.MIN_VALUE ? null : task.batch.timestamp;
    }

    @Override
    public Object getCurrentKey() {
        try {
            return keyed().batch.keys.get(task.batch.key(), keyType);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public TimerService timerService() {
        return this;
    }

    @Override
    public <X> void output(OutputTag<X> tag, X value) {
        stage.output(tag.getId(), value);
    }

    @Override
    public <A, B> BroadcastState<A, B> getBroadcastState(MapStateDescriptor<A, B> descriptor) {
        return task.operatorStates.getBroadcastState(descriptor);
    }

    @Override
    public TimeDomain timeDomain() {
        return task.batch.call.getKind() == CallKind.CALL_KIND_EVENT_TIMERS ? TimeDomain.EVENT_TIME : TimeDomain.PROCESSING_TIME;
    }

    @Override
    public long currentWatermark() {
        return task.batch.call.getWatermark();
    }

    @Override
    public long currentProcessingTime() {
        return task.batch.call.getProcessingTime();
    }

    @Override
    public void registerEventTimeTimer(long time) {
        keyed().timer(TimerOperation.TIMER_OPERATION_SET_EVENT, time, name);
    }

    @Override
    public void registerProcessingTimeTimer(long time) {
        keyed().timer(TimerOperation.TIMER_OPERATION_SET_PROCESSING, time, name);
    }

    @Override
    public void deleteEventTimeTimer(long time) {
        keyed().timer(TimerOperation.TIMER_OPERATION_DELETE_EVENT, time, name);
    }

    @Override
    public void deleteProcessingTimeTimer(long time) {
        keyed().timer(TimerOperation.TIMER_OPERATION_DELETE_PROCESSING, time, name);
    }

    private Task keyed() {
        if (keyType == null) {
            throw new IllegalStateException("keys and timers are available only to the function right after keyBy");
        }
        return task;
    }
}
