package io.holdfast.functions;

import io.holdfast.state.*;

/** Where a function runs, and its keyed states. A state belongs to the key of the value in hand. */
public interface RuntimeContext {
    /** One value for each key. */
    <T> ValueState<T> getState(ValueStateDescriptor<T> descriptor);

    /** A list for each key. */
    <T> ListState<T> getListState(ListStateDescriptor<T> descriptor);

    /** A map for each key. */
    <K, V> MapState<K, V> getMapState(MapStateDescriptor<K, V> descriptor);

    /** For each key, what its values are reduced to. */
    <T> ReducingState<T> getReducingState(ReducingStateDescriptor<T> descriptor);

    /** An accumulator for each key. */
    <I, A, O> AggregatingState<I, O> getAggregatingState(AggregatingStateDescriptor<I, A, O> descriptor);

    /** From 0. */
    int getIndexOfThisSubtask();

    /** The parallelism of the function. */
    int getNumberOfParallelSubtasks();

    /** This context: Flink 2 asks it for the subtask by this way. */
    default RuntimeContext getTaskInfo() {
        return this;
    }

    /** What {@code env.getConfig()} returns. */
    default ExecutionConfig getExecutionConfig() {
        throw new UnsupportedOperationException("this context belongs to no job");
    }

    /** What the program has given to {@link ExecutionConfig#setGlobalJobParameters}. */
    default java.util.Map<String, String> getGlobalJobParameters() {
        return getExecutionConfig().getGlobalJobParameters().toMap();
    }
}
