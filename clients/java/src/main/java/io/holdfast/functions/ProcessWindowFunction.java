package io.holdfast.functions;

import io.holdfast.time.TimeWindow;
import io.holdfast.time.Window;
import java.util.List;

/**
 * Gets the values of one key and window, ordered by time. In strict time, they come in order of arrival instead. The function has
 * no keyed state.
 */
public abstract class ProcessWindowFunction<I, O, K, W extends Window> extends AbstractRichFunction {
    /** Describes the current window. */
    public abstract class Context {
        /** The window. */
        public abstract W window();

        /** As {@link io.holdfast.time.TimerService#currentWatermark}. */
        public abstract long currentWatermark();

        /** Reports whether this result replaces an earlier one: see {@link io.holdfast.time.Revision}. */
        public boolean isRevision() {
            return false;
        }

        /** Returns the sessions whose results this revision replaces. It is empty for other windows and for first results. */
        public List<TimeWindow> replaces() {
            return List.of();
        }

        /** Emits a value to a side output. */
        public abstract <X> void output(OutputTag<X> tag, X value);
    }

    /** Called when the window closes, again for each record that is late but allowed, and for each revision. */
    public abstract void process(K key, Context context, Iterable<I> elements, Collector<O> out) throws Exception;
}
