package io.holdfast.functions;

/**
 * A source that runs in several instances. Their number is the parallelism that the program has set for the source or the job, or
 * else one. A rescale moves the instances, but does not change their number.
 */
public interface ParallelSourceFunction<T> extends SourceFunction<T> {}
