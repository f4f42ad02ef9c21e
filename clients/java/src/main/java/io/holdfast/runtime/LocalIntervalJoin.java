package io.holdfast.runtime;

import io.holdfast.simple.v1.Join;
import java.util.*;

/** An interval join of a {@link LocalRunner}. */
final class LocalIntervalJoin implements LocalRunner.LocalStep {
    /** A record that is kept until data time reaches its expiry time. */
    private static final class Kept {
        final LocalRunner.Row row;
        final long until;
        /** For a left record, maps each right record that it was joined with to the stamp of that pair. A stamp may be null. */
        final Map<Kept, LocalLabel.Stamp> pairs = new HashMap<>();
        /** For a left record, the watermark at which it is emitted without a partner, and the stamp of that result. */
        long due;
        LocalLabel.Stamp alone;

        Kept(LocalRunner.Row row, long until) {
            this.row = row;
            this.until = until;
        }

        boolean isWithdrawn() {
            return row.label().isWithdrawn();
        }
    }

    private final LocalRunner runner;
    private final int index;
    private final Join join;
    private final List<Kept> lefts = new ArrayList<>();
    private final List<Kept> rights = new ArrayList<>();

    LocalIntervalJoin(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        join = runner.steps.get(index).getJoin();
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        long lastPartner = row.time() + (argument == 0 ? join.getUpperMs() : -join.getLowerMs());
        long until = Math.max(row.time(), lastPartner);
        long dataTime = runner.dataTimes[index];
        if (row.label().isLate() || (runner.strict ? row.time() < dataTime : until <= dataTime)) {
            return; // late
        }
        boolean provisional = row.label().stamp() != null;
        boolean untilFinal = runner.strict || runner.lags.takesProvisional[index];
        Kept mine = new Kept(row, untilFinal ? until : lastPartner);
        mine.due = mine.until;
        if (mine.due <= runner.watermarks[index] && !runner.strict && !provisional) {
            // The record's partner is probably in the same backlog. So delay the unmatched result as if the record's time were
            // the current watermark.
            mine.due = runner.watermarks[index] + Math.max(join.getUpperMs(), 1);
        }
        (argument == 0 ? lefts : rights).add(mine);
        for (Kept other : (argument == 0 ? rights : lefts).stream().sorted(Comparator.comparingLong(kept -> kept.row.time())).toList()) {
            Kept left = argument == 0 ? mine : other;
            Kept right = argument == 0 ? other : mine;
            long distance = right.row.time() - left.row.time();
            boolean near = distance >= join.getLowerMs() && distance <= join.getUpperMs();
            if (near && other.row.key().equals(row.key()) && !other.isWithdrawn()) {
                emitPair(left, right, row.label().revision());
            }
        }
    }

    private void emitPair(Kept left, Kept right, boolean revision) throws Exception {
        LocalLabel.Stamp stamp = null;
        if (left.alone != null || left.row.label().stamp() != null || right.row.label().stamp() != null) {
            stamp = new LocalLabel.Stamp(left.alone == null ? List.of() : List.of(left.alone));
        }
        left.pairs.put(right, stamp);
        left.alone = null;
        runner.pair(index, left.row, right.row, Math.max(left.row.time(), right.row.time()), new LocalLabel(stamp, revision));
        if (stamp != null) {
            stamp.takeOver();
        }
    }

    @Override
    public void settle() {
        for (Kept left : lefts) {
            for (Kept right : left.pairs.keySet().stream().filter(right -> left.isWithdrawn() || right.isWithdrawn()).toList()) {
                left.pairs.remove(right).withdrawn = true;
                left.due = Math.min(left.due, left.until);
            }
            if (left.isWithdrawn() && left.alone != null) {
                left.alone.withdrawn = true;
            }
        }
        lefts.removeIf(Kept::isWithdrawn);
    }

    @Override
    public void fire() throws Exception {
        long watermark = runner.watermarks[index];
        long dataTime = runner.dataTimes[index];
        boolean waits = runner.strict && !runner.risen; // a time that has just been reached waits for the next watermark
        for (Kept left : lefts.stream().sorted(Comparator.comparingLong(kept -> kept.until)).toList()) {
            boolean due = waits ? left.due < watermark : left.due <= watermark || left.until <= dataTime;
            if (due && join.getLeftOuter() && left.pairs.isEmpty() && left.alone == null) {
                left.alone = new LocalLabel.Stamp(List.of());
                runner.pair(index, left.row, null, left.row.time() + Math.max(join.getUpperMs(), 0), new LocalLabel(left.alone, false));
            }
        }
        if (!waits) {
            lefts.removeIf(kept -> kept.until <= dataTime);
            rights.removeIf(kept -> kept.until <= dataTime);
        }
    }
}
