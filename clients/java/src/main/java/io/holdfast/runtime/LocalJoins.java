package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Join;
import io.holdfast.simple.v1.JoinKind;
import java.io.IOException;
import java.util.*;
import java.util.Map;

/** An interval join or a table join of a {@link LocalRunner}. */
final class LocalJoins implements LocalRunner.LocalStep {
    /** A record that is kept until the watermark reaches a time. */
    private static final class Kept {
        final LocalRunner.Row row;
        final long until;
        boolean matched;

        Kept(LocalRunner.Row row, long until) {
            this.row = row;
            this.until = until;
        }
    }

    private final LocalRunner runner;
    private final int index;
    private final Join join;
    private final List<Kept> lefts = new ArrayList<>();
    private final List<Kept> rights = new ArrayList<>();

    LocalJoins(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        join = runner.steps.get(index).getJoin();
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        long watermark = runner.watermarks[index];
        if (join.getKind() == JoinKind.JOIN_KIND_TABLE && argument == 0) {
            withTable(row);
        } else if (join.getKind() != JoinKind.JOIN_KIND_TABLE && runner.revising) {
            return; // a revision is late, so that it is not joined twice
        } else if (join.getKind() != JoinKind.JOIN_KIND_TABLE && runner.dataTimes[index] < watermark) {
            throw new UnsupportedOperationException("an interval join or an as-of join after idleUntil needs a cluster");
        } else if (join.getKind() == JoinKind.JOIN_KIND_INTERVAL) {
            withinInterval(argument, row, watermark);
        } else if (argument == 1) {
            rights.add(new Kept(join.getMergesRows() ? merged(row) : row, Long.MAX_VALUE));
        } else if (row.time() > watermark) {
            lefts.add(new Kept(row, row.time()));
        }
    }

    /** Fills the absent columns of a row from its key's former row. */
    private LocalRunner.Row merged(LocalRunner.Row row) throws IOException {
        LocalRunner.Row former = rowOf(row.key(), join.getKind() == JoinKind.JOIN_KIND_TABLE ? null : row.time());
        if (former == null || row.value() == null) {
            return row;
        }
        Map<String, String> columns = Rows.split(former.value());
        columns.putAll(Rows.split(row.value()));
        return new LocalRunner.Row(row.key(), Rows.join(columns), row.time());
    }

    private void withinInterval(int argument, LocalRunner.Row row, long watermark) throws Exception {
        long lastPartner = row.time() + (argument == 0 ? join.getUpperMs() : -join.getLowerMs());
        long until = Math.max(row.time(), lastPartner);
        if (runner.strict ? row.time() < watermark : until <= watermark) {
            return; // late
        }
        Kept mine = new Kept(row, runner.strict ? until : lastPartner);
        (argument == 0 ? lefts : rights).add(mine);
        for (Kept other : (argument == 0 ? rights : lefts).stream().sorted(Comparator.comparingLong(kept -> kept.row.time())).toList()) {
            Kept left = argument == 0 ? mine : other;
            LocalRunner.Row right = argument == 0 ? other.row : row;
            long distance = right.time() - left.row.time();
            if (other.row.key().equals(row.key()) && distance >= join.getLowerMs() && distance <= join.getUpperMs()) {
                left.matched = true;
                runner.pair(index, left.row, right, Math.max(left.row.time(), right.time()));
            }
        }
    }

    private void withTable(LocalRunner.Row left) throws Exception {
        LocalRunner.Row row = rowOf(left.key(), join.getKind() == JoinKind.JOIN_KIND_TABLE ? null : left.time());
        if (row != null || join.getLeftOuter()) {
            runner.pair(index, left, row, left.time());
        }
    }

    /** Returns the row that a key had at a time, or without a time its newest; null if there is none. */
    private LocalRunner.Row rowOf(ByteString key, Long time) {
        return rights.stream().map(kept -> kept.row).filter(row -> row.key().equals(key) && (time == null || row.time() <= time))
                .reduce((a, b) -> time == null || b.time() >= a.time() ? b : a).filter(row -> row.value() != null).orElse(null);
    }

    @Override
    public void fire() throws Exception {
        long watermark = runner.watermarks[index];
        if (runner.strict && !runner.risen) {
            return;
        }
        for (Kept left : lefts.stream().filter(kept -> kept.until <= watermark).sorted(Comparator.comparingLong(k -> k.until)).toList()) {
            lefts.remove(left);
            if (join.getKind() != JoinKind.JOIN_KIND_INTERVAL) {
                withTable(left.row);
            } else if (join.getLeftOuter() && !left.matched) {
                runner.pair(index, left.row, null, Math.max(left.row.time(), left.until));
            }
        }
        rights.removeIf(kept -> join.getKind() == JoinKind.JOIN_KIND_INTERVAL && kept.until <= watermark);
    }
}
