package io.holdfast.functions;

import io.holdfast.state.*;
import io.holdfast.time.TimeDomain;
import io.holdfast.time.TimerService;

/** The common base of process functions: a context with time and side outputs, and timers on keyed streams. */
public abstract class AbstractProcessFunction<K, O> extends AbstractRichFunction {
    /** Describes the current value or timer. It is valid only during the call. */
    public abstract class ReadOnlyContext {
        /** Returns the timestamp of the current value or timer, in ms since 1970. */
        public abstract Long timestamp();

        /** Returns the current key, on a keyed stream. */
        public abstract K getCurrentKey();

        /** Returns the service for the clocks and for the timers of the current key. */
        public abstract TimerService timerService();

        /** Emits a value to a side output. */
        public abstract <X> void output(OutputTag<X> tag, X value);

        /** Returns a state that was named in {@code broadcast}. */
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
        /** Returns the clock that the timer follows. */
        public abstract TimeDomain timeDomain();

        /** Returns the name that was given to {@link TimerService#named}, or an empty string. */
        public String timerName() {
            return "";
        }
    }

    /** Called when a timer is due, with access to the state of the timer's key. */
    public void onTimer(long timestamp, OnTimerContext ctx, Collector<O> out) throws Exception {}
}
