package io.holdfast.runtime;

import io.holdfast.simple.v1.Join;
import java.util.*;
import java.util.stream.Stream;

/** An interval join of a {@link LocalRunner}. */
final class LocalIntervalJoin implements LocalRunner.LocalStep {
    /** A record that is kept until data time reaches its expiry time. */
    private static final class Kept {
        final Side side;
        final LocalRunner.Row row;
        final long until;
        /** Maps each record that this one was joined with to the stamp of that pair. A stamp may be null. */
        final Map<Kept, LocalLabel.Stamp> pairs = new HashMap<>();
        /** The watermark at which the record is emitted without a partner, and the stamp of that result. */
        long due;
        LocalLabel.Stamp unmatched;

        Kept(Side side, LocalRunner.Row row, long until) {
            this.side = side;
            this.row = row;
            this.until = until;
        }

        boolean isWithdrawn() {
            return row.label().isWithdrawn();
        }
    }

    /** One input. A partner's time minus a record's time is between {@code lower} and {@code upper}. */
    private record Side(boolean left, long lower, long upper, boolean outer) {}

    private final LocalRunner runner;
    private final int index;
    private final List<Side> sides;
    private final List<Kept> records = new ArrayList<>();

    LocalIntervalJoin(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        Join join = runner.steps.get(index).getJoin();
        sides = List.of(new Side(true, join.getLowerMs(), join.getUpperMs(), join.getLeftOuter()),
                new Side(false, -join.getUpperMs(), -join.getLowerMs(), join.getRightOuter()));
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        Side side = sides.get(argument);
        long lastPartner = row.time() + side.upper;
        long until = Math.max(row.time(), lastPartner);
        long dataTime = runner.dataTimes[index];
        if (row.label().isLate() || (runner.strict ? row.time() < dataTime : until <= dataTime)) {
            return; // late
        }
        boolean provisional = row.label().stamp() != null;
        boolean untilFinal = runner.strict || runner.lags.takesProvisional[index];
        Kept mine = new Kept(side, row, untilFinal ? until : lastPartner);
        mine.due = mine.until;
        if (mine.due <= runner.watermarks[index] && !runner.strict && !provisional) {
            // The record's partner is probably in the same backlog. So delay the unmatched result as if the record's time were
            // the current watermark.
            mine.due = runner.watermarks[index] + Math.max(side.upper, 1);
        }
        records.add(mine);
        Stream<Kept> partners = records.stream().filter(other -> matches(mine, other));
        for (Kept other : partners.sorted(Comparator.comparingLong(kept -> kept.row.time())).toList()) {
            emitPair(mine, other);
        }
    }

    private static boolean matches(Kept mine, Kept other) {
        long distance = other.row.time() - mine.row.time();
        return other.side != mine.side && distance >= mine.side.lower && distance <= mine.side.upper && !other.isWithdrawn()
                && other.row.key().equals(mine.row.key()) && JoinKeys.canMatch(mine.row.key());
    }

    private void emitPair(Kept arrived, Kept other) throws Exception {
        LocalLabel.Stamp stamp = null;
        if (other.unmatched != null || arrived.row.label().stamp() != null || other.row.label().stamp() != null) {
            stamp = new LocalLabel.Stamp(other.unmatched == null ? List.of() : List.of(other.unmatched));
        }
        arrived.pairs.put(other, stamp);
        other.pairs.put(arrived, stamp);
        other.unmatched = null;
        emit(arrived, other.row, Math.max(arrived.row.time(), other.row.time()), new LocalLabel(stamp, arrived.row.label().revision()));
        if (stamp != null) {
            stamp.takeOver();
        }
    }

    private void emit(Kept kept, LocalRunner.Row partner, long time, LocalLabel label) throws Exception {
        runner.pair(index, kept.side.left ? kept.row : partner, kept.side.left ? partner : kept.row, time, label);
    }

    @Override
    public void settle() {
        for (Kept kept : records) {
            for (Kept other : kept.pairs.keySet().stream().filter(other -> kept.isWithdrawn() || other.isWithdrawn()).toList()) {
                kept.pairs.remove(other).withdrawn = true;
                kept.due = Math.min(kept.due, kept.until);
            }
            if (kept.isWithdrawn() && kept.unmatched != null) {
                kept.unmatched.withdrawn = true;
            }
        }
        records.removeIf(Kept::isWithdrawn);
    }

    @Override
    public void fire() throws Exception {
        long watermark = runner.watermarks[index];
        long dataTime = runner.dataTimes[index];
        boolean waits = runner.strict && !runner.risen; // a time that has just been reached waits for the next watermark
        for (Kept kept : records.stream().sorted(Comparator.comparingLong(one -> one.until)).toList()) {
            boolean due = waits ? kept.due < watermark : kept.due <= watermark || kept.until <= dataTime;
            if (due && kept.side.outer && kept.pairs.isEmpty() && kept.unmatched == null) {
                kept.unmatched = new LocalLabel.Stamp(List.of());
                emit(kept, null, kept.row.time() + Math.max(kept.side.upper, 0), new LocalLabel(kept.unmatched, false));
            }
        }
        if (!waits) {
            records.removeIf(kept -> kept.until <= dataTime);
        }
    }
}
