package io.holdfast.runtime;

import io.holdfast.simple.v1.Function;
import io.holdfast.simple.v1.Input;
import io.holdfast.simple.v1.JoinKind;
import io.holdfast.simple.v1.Step;
import io.holdfast.simple.v1.WindowAssigner;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Computes, as a node does, how long each step's inputs and results may still change after data time has passed their timestamps.
 */
final class LocalLags {
    private static final Map<String, Long> UNITS = Map.of("s", 1000L, "m", 60_000L, "h", 3_600_000L, "d", 86_400_000L);

    final long[] ofInputs;
    final long[] ofResults;
    /** Whether an input of each step can have provisional records. */
    final boolean[] takesProvisional;
    /** How long the watermark of a function waits for the data at most, in ms. It is 0 unless a hold comes before the step. */
    final long[] timeWaits;
    private final boolean[] provisional;
    private final List<Step> steps;
    private final boolean strict;
    private final long maxIdleLag;

    LocalLags(List<Step> steps, boolean strict, Map<String, String> settings) {
        this.steps = steps;
        this.strict = strict;
        Matcher lag = Pattern.compile("(\\d+)\\s*(ms|milli|[smhd]|$)").matcher(settings.getOrDefault("pipeline.max-idle-lag", ""));
        maxIdleLag = lag.find() ? Long.parseLong(lag.group(1)) * UNITS.getOrDefault(lag.group(2), 1L) : 5 * UNITS.get("m");
        timeWaits = new long[steps.size()];
        ofInputs = new long[steps.size()];
        ofResults = new long[steps.size()];
        takesProvisional = new boolean[steps.size()];
        provisional = new boolean[steps.size()];
        for (int i = 0; i < steps.size(); i++) {
            Step step = steps.get(i);
            boolean takes = false;
            for (Input input : step.getInputsList()) {
                int from = input.getStep();
                if (step.getJoin().getKind() != JoinKind.JOIN_KIND_TABLE || input.getArgument() == 0) {
                    ofInputs[i] = Math.max(ofInputs[i], ofInputs[from] + ofResults[from]);
                    timeWaits[i] = Math.max(timeWaits[i], Math.max(timeWaits[from], longestWait(step, input)));
                    takes |= isProvisional(input);
                }
            }
            takesProvisional[i] = takes;
            plan(i, step, takes);
        }
    }

    private boolean isProvisional(Input input) {
        return provisional[input.getStep()] && !(steps.get(input.getStep()).hasWindow() && input.getOutput() == 1);
    }

    /** Returns how long a step holds the provisional records of an input at most, in ms, or 0 if it takes them at once. */
    long longestWait(Step step, Input input) {
        if (step.hasFinal()) {
            return step.getFinal().getLongestWaitMs() > 0 ? step.getFinal().getLongestWaitMs() : Long.MAX_VALUE;
        }
        boolean keyed = step.hasFunction() && step.getInputsList().stream().anyMatch(in -> !in.getKeyType().isEmpty());
        boolean irreversible = keyed || step.getFunction().getCapacity() > 0 || step.getWindow().getAssigner().getCount() > 0;
        return irreversible && isProvisional(input) && !input.getRevisions() && !strict ? maxIdleLag : 0;
    }

    private void plan(int index, Step step, boolean takes) {
        WindowAssigner by = step.hasJoin() ? step.getJoin().getAssigner() : step.getWindow().getAssigner();
        boolean windows = step.hasWindow() || step.getJoin().hasAssigner();
        boolean byEventTime = windows && by.getCount() == 0 && !by.getProcessingTime();
        JoinKind kind = step.getJoin().getKind();
        boolean makes = byEventTime || kind == JoinKind.JOIN_KIND_TABLE_AS_OF
                || kind == JoinKind.JOIN_KIND_INTERVAL && step.getJoin().getLeftOuter();
        provisional[index] = makes || takes && (isStateless(step) || step.hasJoin() && !windows);
        // A value that comes right after a session's last millisecond still joins the session.
        int grace = byEventTime && by.getGapMs() > 0 && (!strict || takes) ? 1 : 0;
        ofResults[index] = lateness(step) + grace;
    }

    /** Reports whether a step is a function whose output keeps the stamps of its input. */
    static boolean isStateless(Step step) {
        Function f = step.getFunction();
        return step.hasFunction() && f.getOperatorStatesCount() == 0 && !f.getSnapshots() && f.getCapacity() == 0
                && step.getInputsList().stream().allMatch(input -> input.getKeyType().isEmpty());
    }

    /** Returns a step's data time, given the test's data time. */
    long dataTime(int index, long time) {
        return time == Long.MAX_VALUE ? time : Math.max(time, Long.MIN_VALUE + ofInputs[index]) - ofInputs[index];
    }

    /** Returns the allowed lateness of a window or a window join, in ms. */
    static long lateness(Step step) {
        return step.hasJoin() ? step.getJoin().getAllowedLatenessMs() : step.getWindow().getAllowedLatenessMs();
    }
}
