package io.holdfast.functions;

/**
 * A source that runs in several instances. The number of instances is the parallelism that the program has set for the source or
 * the job, or 1 if none is set. A rescale moves the instances, but does not change the number of instances.
 */
public interface ParallelSourceFunction<T> extends SourceFunction<T> {}
