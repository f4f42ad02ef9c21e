package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Join;
import io.holdfast.simple.v1.JoinKind;
import java.io.IOException;
import java.util.*;

/** A table join of a {@link LocalRunner}. It joins each value with the newest row, or with the row as of the value's time. */
final class LocalTableJoin implements LocalRunner.LocalStep {
    /** A value of an as-of join, which is kept until data time has passed the value's timestamp. */
    private static final class Kept {
        final LocalRunner.Row value;
        /** The watermark at which the value is joined. */
        final long due;
        /** Once the value has been joined, the stamp of the result and the row that the value was joined with. */
        LocalLabel.Stamp stamp;
        LocalRunner.Row row;

        Kept(LocalRunner.Row value, long due) {
            this.value = value;
            this.due = due;
        }
    }

    private final LocalRunner runner;
    private final int index;
    private final Join join;
    private final boolean asOf;
    private final List<Kept> values = new ArrayList<>();
    private final List<LocalRunner.Row> rows = new ArrayList<>();

    LocalTableJoin(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        join = runner.steps.get(index).getJoin();
        asOf = join.getKind() != JoinKind.JOIN_KIND_TABLE;
    }

    @Override
    public void take(int argument, LocalRunner.Row row) throws Exception {
        long watermark = runner.watermarks[index];
        if (asOf && row.label().isLate()) {
            return;
        } else if (argument == 1) {
            rows.add(join.getMergesRows() ? merged(row) : row);
        } else if (!asOf) {
            emit(row, rowOf(row.key(), row.time()), row.label());
        } else if (row.time() > runner.dataTimes[index]) {
            // If the value is behind the watermark, the matching row may be in the same backlog. The value waits until the
            // watermark or data time advances.
            values.add(new Kept(row, row.time() > watermark || row.label().stamp() != null ? row.time() : watermark + 1));
        }
    }

    /** Fills the absent columns of a row from the former row with the same key. */
    private LocalRunner.Row merged(LocalRunner.Row row) throws IOException {
        LocalRunner.Row former = rowOf(row.key(), row.time());
        if (former == null || row.value() == null) {
            return row;
        }
        Map<String, String> columns = Rows.split(former.value());
        columns.putAll(Rows.split(row.value()));
        return new LocalRunner.Row(row.key(), Rows.join(columns), row.time()).with(row.label());
    }

    /** Returns the key's row as of the given time, or the key's newest row in a plain join. Returns null if there is none. */
    private LocalRunner.Row rowOf(ByteString key, long time) {
        return rows.stream().filter(row -> row.key().equals(key) && (!asOf || row.time() <= time && !row.label().isWithdrawn()))
                .reduce((a, b) -> !asOf || b.time() >= a.time() ? b : a)
                .filter(row -> row.value() != null && !row.label().isWithdrawn()).orElse(null);
    }

    private void emit(LocalRunner.Row value, LocalRunner.Row row, LocalLabel label) throws Exception {
        if (row != null || join.getLeftOuter()) {
            runner.pair(index, value, row, value.time(), label);
        }
    }

    /** Joins a value, unless it has already been joined with the same row. */
    private void joinAsOf(Kept kept) throws Exception {
        LocalRunner.Row row = rowOf(kept.value.key(), kept.value.time());
        boolean again = kept.stamp != null;
        if (again && row == kept.row) {
            return;
        }
        kept.row = row;
        kept.stamp = new LocalLabel.Stamp(again ? List.of(kept.stamp) : List.of());
        emit(kept.value, row, new LocalLabel(kept.stamp, again || kept.value.label().revision()));
        kept.stamp.takeOver();
    }

    @Override
    public void settle() throws Exception {
        for (Kept kept : values.stream().filter(kept -> kept.stamp != null).toList()) {
            if (kept.value.label().isWithdrawn()) {
                kept.stamp.withdrawn = true;
            } else {
                joinAsOf(kept);
            }
        }
        values.removeIf(kept -> kept.value.label().isWithdrawn());
    }

    @Override
    public void fire() throws Exception {
        long dataTime = runner.dataTimes[index];
        for (Kept kept : values.stream().sorted(Comparator.comparingLong(kept -> kept.value.time())).toList()) {
            if (kept.stamp == null && (kept.due <= runner.watermarks[index] || kept.value.time() <= dataTime)) {
                joinAsOf(kept);
            }
        }
        values.removeIf(kept -> kept.value.time() <= dataTime);
    }
}
