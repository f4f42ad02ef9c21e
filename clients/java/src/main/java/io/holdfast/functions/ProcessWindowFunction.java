package io.holdfast.functions;

import io.holdfast.time.TimeWindow;
import io.holdfast.time.Window;
import java.util.List;

/** Takes the values of a key and window, in the order of their times; in strict time, as they came. It has no keyed state. */
public abstract class ProcessWindowFunction<I, O, K, W extends Window> extends AbstractRichFunction {
    /** Tells of the window in hand. */
    public abstract class Context {
        /** The window. */
        public abstract W window();

        /** As {@link TimerService#currentWatermark}. */
        public abstract long currentWatermark();

        /** Reports whether this result replaces an earlier one: see {@link io.holdfast.time.Revision}. */
        public boolean isRevision() {
            return false;
        }

        /** Returns the sessions whose results this revision replaces. It is empty for other windows and for first results. */
        public List<TimeWindow> replaces() {
            return List.of();
        }

        /** Puts a value out to a side output. */
        public abstract <X> void output(OutputTag<X> tag, X value);
    }

    /** Called when the window closes, again for each record that is late but allowed, and for each revision. */
    public abstract void process(K key, Context context, Iterable<I> elements, Collector<O> out) throws Exception;
}
