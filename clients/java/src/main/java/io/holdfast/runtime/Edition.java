package io.holdfast.runtime;

import io.holdfast.simple.v1.Open;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Says which jobs keep the behaviour of release 0.3.0 ({@code pipeline.defaults}). */
public final class Edition {
    static final String SETTING = "pipeline.defaults";
    static final String RELEASE_030 = "0.3.0";
    private static final Set<Graph> JOBS_OF_030 = ConcurrentHashMap.newKeySet();

    private Edition() {}

    static boolean keeps030(Open open) {
        return open.getDefaults().equals(RELEASE_030);
    }

    /** Notes the edition with which a function of a job is opened. */
    static void note(Graph job, Open open) {
        if (keeps030(open)) {
            JOBS_OF_030.add(job);
        } else if (!open.getDefaults().isEmpty()) {
            forget(job);
        }
    }

    static void forget(Graph job) {
        JOBS_OF_030.remove(job);
    }

    /** Reports whether the process reads JSON as release 0.3.0 did. A decoder does not know its job. */
    public static boolean readsAs030() {
        return !JOBS_OF_030.isEmpty();
    }
}
