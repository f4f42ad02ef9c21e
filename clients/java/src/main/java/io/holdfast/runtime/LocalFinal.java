package io.holdfast.runtime;

import java.util.*;

/** The step of a {@link LocalRunner} that holds provisional records until they are final. */
final class LocalFinal implements LocalRunner.LocalStep {
    /** A record, and the clock time at which its wait ends. */
    private record Held(LocalRunner.Row row, long until) {}

    private final LocalRunner runner;
    private final int index;
    private final long longestWait;
    private final List<Held> held = new ArrayList<>();
    private final Set<LocalLabel.Stamp> passed = new HashSet<>();

    LocalFinal(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        longestWait = runner.steps.get(index).getFinal().getLongestWaitMs();
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        if (row.label().stamp() == null || row.time() <= runner.dataTimes[index]) {
            runner.emit(index, 0, row.with(row.label().unstamped()));
        } else {
            held.add(new Held(row, longestWait == 0 ? Long.MAX_VALUE : runner.clock() + longestWait));
        }
    }

    @Override
    public void settle() {
        held.removeIf(one -> one.row.label().isWithdrawn());
    }

    @Override
    public void fire() throws Exception {
        List<Held> due = held.stream().filter(this::isDue).sorted(Comparator.comparingLong(one -> one.row.time())).toList();
        held.removeIf(this::isDue);
        for (Held one : due) {
            LocalLabel.Stamp stamp = one.row.label().stamp();
            passed.add(stamp);
            runner.begin(index, one.row.with(new LocalLabel(null, hasChanged(stamp))));
        }
    }

    private boolean isDue(Held one) {
        return one.row.time() <= runner.dataTimes[index] || one.until <= runner.clock();
    }

    private boolean hasChanged(LocalLabel.Stamp stamp) {
        return stamp.replaces.stream().anyMatch(old -> passed.contains(old) || hasChanged(old));
    }
}
