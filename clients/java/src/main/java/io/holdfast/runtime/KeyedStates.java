package io.holdfast.runtime;

import io.holdfast.functions.*;
import io.holdfast.metrics.MetricGroup;
import io.holdfast.simple.v1.Answer;
import io.holdfast.simple.v1.Call;
import io.holdfast.state.*;
import io.holdfast.types.Fields;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.*;
import java.util.function.IntFunction;
import org.slf4j.Logger;

/** The keyed states of a task. They hold the values of the keys of one call, and nothing between calls. */
final class KeyedStates implements RuntimeContext {
    private final Task task;
    private final boolean keyed;
    /** The index, within the task, of the function that this context belongs to. */
    private final int function;
    private final Map<StateDescriptor<?>, KeyedState> known = new java.util.WeakHashMap<>();
    private final Map<Integer, KeyedState> states = new TreeMap<>();

    KeyedStates(Task task) {
        this(task, task.node.keyType() != null, 0);
    }

    KeyedStates(Task task, boolean keyed, int function) {
        this.function = function;
        this.task = task;
        this.keyed = keyed;
    }

    /**
     * Declares the descriptors that a function holds in fields, because the function may ask for those states after {@code open}.
     */
    void declareFields(Object function) throws IllegalAccessException {
        for (Field field : Fields.all(function.getClass()).toList()) {
            if (field.get(function) instanceof StateDescriptor<?> descriptor && !task.has(descriptor.toProto().getName())) {
                task.indexOf(declaration(descriptor), true);
            }
        }
    }

    private io.holdfast.simple.v1.State declaration(StateDescriptor<?> descriptor) {
        return descriptor.toProto();
    }

    void begin(Call call) {
        states.values().forEach(state -> state.begin(call));
    }

    void end() throws IOException {
        for (KeyedState state : states.values()) {
            state.end();
        }
    }

    void take(Answer.Builder answer) {
        states.values().forEach(state -> state.take(answer));
    }

    @SuppressWarnings("unchecked")
    private <S extends KeyedState> S state(StateDescriptor<?> descriptor, IntFunction<S> make) {
        if (!keyed) {
            throw new IllegalStateException(
                    "the state " + descriptor.toProto().getName() + " needs a key: call keyBy directly before the operator that uses it");
        }
        return (S) known.computeIfAbsent(descriptor, any -> states.computeIfAbsent(task.indexOf(declaration(descriptor), true), i -> {
            S state = make.apply(i);
            state.begin(task.batch.call);
            return state;
        }));
    }

    @Override
    public MetricGroup getMetricGroup() {
        return task.probe.metrics(function).root;
    }

    @Override
    public Logger getLogger(Class<?> owner) {
        return new ForwardingLogger(owner.getName(), task.node.graph.logLines);
    }

    @Override
    public <T> ValueState<T> getState(ValueStateDescriptor<T> descriptor) {
        return state(descriptor, index -> new KeyedValue<>(task, index, descriptor.getType().asExact(), descriptor.getDefaultValue()));
    }

    @Override
    public <T> ListState<T> getListState(ListStateDescriptor<T> descriptor) {
        return state(descriptor, index -> new KeyedList<>(task, index, descriptor.getType().asExact()));
    }

    @Override
    public <K, V> MapState<K, V> getMapState(MapStateDescriptor<K, V> descriptor) {
        return state(descriptor, index -> new KeyedMap<>(task, index, descriptor.getKeyType(), descriptor.getType().asExact()));
    }

    @Override
    public <T> ReducingState<T> getReducingState(ReducingStateDescriptor<T> descriptor) {
        return new Reducing<>(accumulator(descriptor), descriptor.getReduceFunction());
    }

    @Override
    public <I, A, O> AggregatingState<I, O> getAggregatingState(AggregatingStateDescriptor<I, A, O> descriptor) {
        return new Aggregating<>(accumulator(descriptor), descriptor.getAggregateFunction());
    }

    private <T> ValueState<T> accumulator(StateDescriptor<T> descriptor) {
        return state(descriptor, index -> new KeyedValue<>(task, index, descriptor.getType().asExact(), null));
    }

    @Override
    public int getIndexOfThisSubtask() {
        return task.open.getSubtaskIndex();
    }

    @Override
    public int getNumberOfParallelSubtasks() {
        return task.open.getParallelism();
    }

    @Override
    public ExecutionConfig getExecutionConfig() {
        return task.node.graph.config;
    }

    private record Reducing<T>(ValueState<T> result, ReduceFunction<T> function) implements ReducingState<T> {
        @Override
        public T get() throws IOException {
            return result.value();
        }

        @Override
        public void add(T value) throws Exception {
            T before = result.value();
            result.update(before == null ? value : function.reduce(before, value));
        }

        @Override
        public void clear() {
            result.clear();
        }
    }

    private record Aggregating<I, A, O>(ValueState<A> sum, AggregateFunction<I, A, O> function) implements AggregatingState<I, O> {
        @Override
        public O get() throws IOException {
            A accumulator = sum.value();
            return accumulator == null ? null : function.getResult(accumulator);
        }

        @Override
        public void add(I value) throws IOException {
            sum.update(function.add(value, Objects.requireNonNullElseGet(sum.value(), function::createAccumulator)));
        }

        @Override
        public void clear() {
            sum.clear();
        }
    }
}
