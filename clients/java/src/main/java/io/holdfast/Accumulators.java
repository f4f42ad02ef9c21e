package io.holdfast;

import io.holdfast.functions.AggregateFunction;
import io.holdfast.functions.ReduceFunction;
import io.holdfast.types.Fields;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.List;

/** The accumulators of windows. */
final class Accumulators {
    record Reduced<T>(ReduceFunction<T> function) implements Fold<T, T, T> {
        @Override
        public T addOne(T accumulator, T value) throws Exception {
            return accumulator == null ? value : function.reduce(accumulator, value);
        }

        @Override
        public T add(T accumulator, List<T> values) throws Exception {
            for (T value : values) {
                accumulator = addOne(accumulator, value);
            }
            return accumulator;
        }

        @Override
        public T result(List<T> accumulators) throws Exception {
            return add(null, accumulators);
        }
    }

    record Aggregated<T, A, V>(AggregateFunction<T, A, V> function) implements Fold<T, A, V> {
        @Override
        public A addOne(A accumulator, T value) {
            return function.add(value, accumulator == null ? function.createAccumulator() : accumulator);
        }

        @Override
        public A add(A accumulator, List<T> values) {
            A sum = accumulator == null ? function.createAccumulator() : accumulator;
            for (T value : values) {
                sum = function.add(value, sum);
            }
            return sum;
        }

        @Override
        public V result(List<A> accumulators) {
            return function.getResult(accumulators.stream().reduce(function::merge).orElseThrow());
        }
    }

    /** Folds values into accumulators, and computes a result from accumulators. */
    interface Fold<T, A, V> extends io.holdfast.functions.Function {
        /** Adds values to an accumulator, which is null before the first values. */
        A add(A accumulator, List<T> values) throws Exception;

        /** Like {@link #add}, for one value. */
        A addOne(A accumulator, T value) throws Exception;

        V result(List<A> accumulators) throws Exception;
    }

    private Accumulators() {}

    /**
     * Returns the type in which the function's accumulators are stored. Returns null if plain JSON would not restore the
     * accumulators, or if the accumulators must be merged and the function has no merge method. The result determines the format
     * of open windows' state, so the result must stay the same from one release to the next.
     */
    static <A> TypeInformation<A> typeOf(AggregateFunction<?, A, ?> function, boolean merges) {
        try {
            TypeInformation<A> type = TypeInformation.ofType(function.getClass().getMethod("createAccumulator").getGenericReturnType());
            A fresh = function.createAccumulator();
            boolean lacksMerge = merges && function.getClass().getMethod("merge", Object.class, Object.class).getDeclaringClass()
                    == AggregateFunction.class;
            return !lacksMerge && fresh != null && alike(fresh, type.decode(type.asUnchecked().encode(fresh))) ? type : null;
        } catch (IOException | ReflectiveOperationException | RuntimeException e) {
            return null; // if the function has thrown, it will throw again for its first window
        }
    }

    /**
     * Reports whether the collections in {@code copy} have the same classes as those in {@code original}. For example, a TreeSet
     * in a field that is declared as a Set is copied as a different class.
     */
    private static boolean alike(Object original, Object copy) throws IllegalAccessException {
        if (original == copy || original == null || !original.getClass().isInstance(copy)) {
            return original == copy;
        } else if (original.getClass().isArray() || original.getClass().getName().startsWith("java.")) {
            return true;
        }
        for (Field field : Fields.all(original.getClass()).toList()) {
            if (!alike(field.get(original), field.get(copy))) {
                return false;
            }
        }
        return true;
    }
}
