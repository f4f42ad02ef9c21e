package io.holdfast.functions;

import io.holdfast.metrics.MetricGroup;
import io.holdfast.state.*;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells a function where it runs, and gives it keyed state. State belongs to the key of the current value. */
public interface RuntimeContext {
    /** Returns a state with one value for each key. */
    <T> ValueState<T> getState(ValueStateDescriptor<T> descriptor);

    /** Returns a state with a list for each key. */
    <T> ListState<T> getListState(ListStateDescriptor<T> descriptor);

    /** Returns a state with a map for each key. */
    <K, V> MapState<K, V> getMapState(MapStateDescriptor<K, V> descriptor);

    /** Returns a state that reduces the values of each key to one. */
    <T> ReducingState<T> getReducingState(ReducingStateDescriptor<T> descriptor);

    /** Returns a state with an accumulator for each key. */
    <I, A, O> AggregatingState<I, O> getAggregatingState(AggregatingStateDescriptor<I, A, O> descriptor);

    /** Returns the index of this subtask, from 0. */
    int getIndexOfThisSubtask();

    /** Returns the parallelism of the function. */
    int getNumberOfParallelSubtasks();

    /** Returns this context. The method exists because Flink 2 programs get the subtask's index and parallelism by calling it. */
    default RuntimeContext getTaskInfo() {
        return this;
    }

    /** Returns the group for the function's own counters, gauges and histograms. */
    default MetricGroup getMetricGroup() {
        throw new UnsupportedOperationException("this RuntimeContext does not belong to a running job");
    }

    /** Returns a logger. With {@code pipeline.forward-program-logs}, its lines from INFO up also appear in the console. */
    default Logger getLogger(Class<?> owner) {
        return LoggerFactory.getLogger(owner);
    }

    /** Returns the same object as {@code env.getConfig()}. */
    default ExecutionConfig getExecutionConfig() {
        throw new UnsupportedOperationException("this RuntimeContext does not belong to a running job");
    }

    /** Returns the parameters that the program has passed to {@link ExecutionConfig#setGlobalJobParameters}. */
    default java.util.Map<String, String> getGlobalJobParameters() {
        return getExecutionConfig().getGlobalJobParameters().toMap();
    }
}
