package io.holdfast;

import io.holdfast.functions.*;
import io.holdfast.runtime.Node;
import io.holdfast.types.TypeInformation;

/**
 * Holds the functions for operators that another program's job has declared with {@code elsewhere}. Both programs name the same
 * types.
 */
public final class AttachedJob {
    private final StreamExecutionEnvironment env;
    private final String name;

    AttachedJob(StreamExecutionEnvironment env, String name) {
        this.env = env;
        this.name = name;
    }

    /** Sets the operator's function to one that turns each value into one result. */
    public <I, O> AttachedJob map(String uid, TypeInformation<I> in, TypeInformation<O> out, MapFunction<I, O> function) {
        return add(uid, null, in, out, function, (f, value, stage) -> stage.collect(f.map(value)));
    }

    /** Sets the operator's function to one that turns each value into any number of results. */
    public <I, O> AttachedJob flatMap(String uid, TypeInformation<I> in, TypeInformation<O> out, FlatMapFunction<I, O> function) {
        return add(uid, null, in, out, function, FlatMapFunction::flatMap);
    }

    /** Sets the operator's function to one that receives the key and may use timers. */
    public <K, I, O> AttachedJob process(String uid, TypeInformation<K> keys, TypeInformation<I> in, TypeInformation<O> out,
            KeyedProcessFunction<K, I, O> function) {
        return add(uid, KeyedStream.asKey(keys, env), in, out, function,
                (f, value, stage) -> f.processElement(value, stage.context(), stage));
    }

    /**
     * Waits until the job declares the attached operators, and runs their functions until the job ends, as {@link
     * StreamExecutionEnvironment#execute} does.
     */
    public void execute() throws Exception {
        env.plan.setAttach(true);
        env.execute(name);
    }

    private <F, I, O> AttachedJob add(String uid, TypeInformation<?> keys, TypeInformation<I> in, TypeInformation<O> out, F function,
            Node.Logic<F, I, O> logic) {
        env.graph.attach(uid, keys, in, out, function, logic);
        return this;
    }
}
