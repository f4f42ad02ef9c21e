package io.holdfast.functions;

/** Combines a pair into one value. In a left outer join, the second value may be null. */
public interface JoinFunction<A, B, O> extends Function {
    O join(A first, B second) throws Exception;
}
