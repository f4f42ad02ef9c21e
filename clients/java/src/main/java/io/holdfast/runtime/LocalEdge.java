package io.holdfast.runtime;

import io.holdfast.simple.v1.Input;
import io.holdfast.simple.v1.Step;
import java.util.*;

/**
 * An input of a step of a {@link LocalRunner}. Before a final step, or one that cannot take a record back, it holds provisional records
 * until they are final.
 */
final class LocalEdge {
    /** A record, and the clock time at which its wait began. */
    private record Held(LocalRunner.Row row, long since) {}

    final int to;
    final Input input;
    private final LocalRunner runner;
    private final Step step;
    private final LocalRunner.LocalStep consumer;
    private final long longestWait;
    private final List<Held> held = new ArrayList<>();
    private final Set<LocalLabel.Stamp> passed = new HashSet<>();

    LocalEdge(LocalRunner runner, int to, Input input, LocalRunner.LocalStep consumer) {
        this.runner = runner;
        this.to = to;
        this.input = input;
        this.consumer = consumer;
        step = runner.steps.get(to);
        longestWait = runner.lags.longestWait(step, input);
    }

    void take(LocalRunner.Row row) throws Exception {
        boolean waits = row.label().stamp() != null || held.stream().anyMatch(other -> precedes(other.row, row));
        if (longestWait == 0) {
            consumer.take(input.getArgument(), row);
        } else if (waits && row.time() > runner.dataTimes[to]) {
            held.add(new Held(row, runner.clock()));
        } else {
            consumer.take(input.getArgument(), row.with(row.label().unstamped()));
        }
    }

    /** Passes on the records that need not wait any longer, in the order of time. */
    void release(long dataTime) throws Exception {
        held.removeIf(one -> one.row.label().isWithdrawn());
        List<Held> due = held.stream()
                .filter(one -> one.row.time() <= dataTime || runner.clock() - one.since >= longestWait || isRequested(one.row)).toList();
        List<Held> released = held.stream().filter(one -> due.stream().anyMatch(other -> one == other || precedes(one.row, other.row)))
                .sorted(Comparator.comparingLong(one -> one.row.time())).toList();
        held.removeAll(released);
        for (Held one : released) {
            passed.add(one.row.label().stamp());
            runner.hasEffects = false;
            consumer.take(input.getArgument(), one.row.with(labelOf(one.row)));
        }
    }

    private LocalLabel labelOf(LocalRunner.Row row) {
        if (isRequested(row)) { // a count window counts each such result
            return step.hasWindow() ? LocalLabel.PLAIN : row.label().unstamped();
        }
        return row.label().stamp() == null ? row.label() : new LocalLabel(null, hasChanged(row.label().stamp()));
    }

    /** Reports whether a keyed consumer must get one record before another. */
    private boolean precedes(LocalRunner.Row a, LocalRunner.Row b) {
        return !input.getKeyType().isEmpty() && a.time() <= b.time() && !a.label().isWithdrawn() && a.key().equals(b.key());
    }

    private boolean isRequested(LocalRunner.Row row) {
        return !step.hasFinal() && row.label().stamp() != null && row.label().stamp().requested;
    }

    private boolean hasChanged(LocalLabel.Stamp stamp) {
        return stamp.replaces.stream().anyMatch(old -> passed.contains(old) || hasChanged(old));
    }
}
