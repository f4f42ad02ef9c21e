package io.holdfast.functions;

import io.holdfast.state.*;
import io.holdfast.time.TimeDomain;
import io.holdfast.time.TimerService;

/** What process functions share: a context with time and side outputs, and on keyed streams timers. */
public abstract class AbstractProcessFunction<K, O> extends AbstractRichFunction {
    /** Describes the current value or timer. It is valid only during the call. */
    public abstract class ReadOnlyContext {
        /** In ms since 1970. */
        public abstract Long timestamp();

        /** The key, on a keyed stream. */
        public abstract K getCurrentKey();

        /** The clocks, and the timers of the key. */
        public abstract TimerService timerService();

        /** Emits a value to a side output. */
        public abstract <X> void output(OutputTag<X> tag, X value);

        /** A state that was named in {@code broadcast}. */
        public abstract <A, B> ReadOnlyBroadcastState<A, B> getBroadcastState(MapStateDescriptor<A, B> descriptor);

        /** As {@link TimerService#currentWatermark}. */
        public long currentWatermark() {
            return timerService().currentWatermark();
        }

        /** As {@link TimerService#currentProcessingTime}. */
        public long currentProcessingTime() {
            return timerService().currentProcessingTime();
        }
    }

    /** A context in which broadcast state may be changed. */
    public abstract class Context extends ReadOnlyContext {
        @Override
        public abstract <A, B> BroadcastState<A, B> getBroadcastState(MapStateDescriptor<A, B> descriptor);
    }

    /** The context of a timer. */
    public abstract class OnTimerContext extends Context {
        /** The clock of the timer. */
        public abstract TimeDomain timeDomain();
    }

    /** Called when a timer is due, with the state of its key. */
    public void onTimer(long timestamp, OnTimerContext ctx, Collector<O> out) throws Exception {}
}
