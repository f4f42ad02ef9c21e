package io.holdfast.functions;

import io.holdfast.time.Window;

/** Turns the values of one key and window into any number of results. */
public interface WindowFunction<I, O, K, W extends Window> extends Function {
    void apply(K key, W window, Iterable<I> input, Collector<O> out) throws Exception;
}
