package io.holdfast.runtime;

import com.google.protobuf.ByteString;
import io.holdfast.simple.v1.Aggregate;
import io.holdfast.simple.v1.Step;
import io.holdfast.simple.v1.WindowAssigner;
import io.holdfast.time.Revision;
import io.holdfast.time.TimeWindow;
import io.holdfast.types.Types;
import java.util.*;

/**
 * A window or a window join of a {@link LocalRunner}. This step keeps every record, and scans all records whenever time passes.
 */
final class LocalWindows implements LocalRunner.LocalStep {
    /** A result that a window has emitted. */
    private record Emitted(TimeWindow window, LocalLabel.Stamp stamp) {}

    /** The records of a key and window, by argument. */
    private static final class Pane {
        ByteString key;
        long start;
        long end;
        /** The stamp of the pane's result, or null if the result has not been emitted yet. */
        LocalLabel.Stamp stamp;
        /** The earlier results that the pane's result replaces. */
        final List<Emitted> earlier = new ArrayList<>();
        /** Set if the pane changed after the watermark had passed it. */
        boolean behind;
        final List<List<LocalRunner.Row>> rows = List.of(new ArrayList<>(), new ArrayList<>());

        List<Emitted> emitted() {
            return stamp == null ? earlier : List.of(new Emitted(new TimeWindow(start, end), stamp));
        }

        boolean hasWithdrawn() {
            return rows.stream().flatMap(List::stream).anyMatch(row -> row.label().isWithdrawn());
        }
    }

    private final LocalRunner runner;
    private final int index;
    private final Step step;
    private final WindowAssigner assigner;
    private final AlignedWindows aligned;
    private final long lateness;
    private final List<Pane> panes = new ArrayList<>();
    private final Map<LocalRunner.Row, Integer> arrivals = new IdentityHashMap<>();
    /** For count windows, the records of each key. */
    private final Map<ByteString, List<LocalRunner.Row>> counted = new HashMap<>();
    /** The end of each key's newest window that has expired. */
    private final Map<ByteString, Long> expiredEnds = new HashMap<>();

    LocalWindows(LocalRunner runner, int index) {
        this.runner = runner;
        this.index = index;
        step = runner.steps.get(index);
        assigner = step.hasJoin() ? step.getJoin().getAssigner() : step.getWindow().getAssigner();
        aligned = new AlignedWindows(assigner);
        lateness = LocalLags.lateness(step);
        if (step.getWindow().getEarlyResultsMs() > 0) {
            throw new UnsupportedOperationException("early results of windows need a cluster");
        }
    }

    private long now() {
        return assigner.getProcessingTime() ? runner.clock() : runner.watermarks[index];
    }

    private boolean isGivenUp(long end) {
        return end - 1 + runner.lags.ofResults[index] <= (assigner.getProcessingTime() ? now() : runner.dataTimes[index]);
    }

    @Override
    public void take(int argument, LocalRunner.Row given) throws Exception {
        LocalRunner.Row row = assigner.getProcessingTime() ? given.with(LocalLabel.PLAIN) : given;
        long time = assigner.getProcessingTime() ? runner.clock() : row.time();
        boolean late;
        arrivals.putIfAbsent(row, arrivals.size());
        if (given.label().isLate()) {
            late = true;
        } else if (assigner.getCount() > 0) {
            count(row);
            return;
        } else if (assigner.getGapMs() > 0) {
            late = missesSession(row) || !add(argument, row, time, time + assigner.getGapMs(), false);
        } else {
            List<TimeWindow> windows = aligned.at(time);
            // A record in the gap between two windows has no window, and counts as late only in strict time.
            late = !windows.isEmpty() || runner.strict && time + lateness <= runner.dataTimes[index];
            for (TimeWindow window : windows) {
                late &= !add(argument, row, window.getStart(), window.getEnd(), false);
            }
        }
        if (late) {
            runner.emit(index, 1, row.with(given.label().unstamped()));
        } else if (lateness > 0 && !runner.lags.takesProvisional[index]) {
            fire(); // each record within the lateness has a result of its own
        }
    }

    /** Reports whether a record is late because it may belong to a session that has expired. */
    private boolean missesSession(LocalRunner.Row row) {
        if (runner.strict || assigner.getProcessingTime()) {
            return false;
        }
        boolean inside = panes.stream().anyMatch(p -> p.key.equals(row.key()) && p.start <= row.time() && row.time() <= p.end);
        return row.time() <= expiredEnds.getOrDefault(row.key(), Long.MIN_VALUE) || !inside && isGivenUp(row.time() + assigner.getGapMs());
    }

    private void count(LocalRunner.Row row) throws Exception {
        List<LocalRunner.Row> rows = counted.computeIfAbsent(row.key(), any -> new ArrayList<>());
        rows.add(row);
        if (rows.size() % (assigner.getCountSlide() > 0 ? assigner.getCountSlide() : assigner.getCount()) == 0) {
            byte[] value = valueOf(rows.subList(Math.max(rows.size() - assigner.getCount(), 0), rows.size()));
            runner.begin(index, new LocalRunner.Row(row.key(), value, row.time()).with(row.label().unstamped()));
        }
    }

    /**
     * Adds a record to its window. A session window absorbs any sessions that it touches. Returns false if the window has
     * expired, unless the record was already in the window before.
     */
    private boolean add(int argument, LocalRunner.Row row, long start, long end, boolean again) {
        boolean sessions = assigner.getGapMs() > 0;
        List<Pane> same = panes.stream().filter(p -> p.key.equals(row.key()) && (sessions ? p.start <= end && start <= p.end
                : p.start == start))
                .sorted(Comparator.comparingLong(p -> p.start)).toList();
        Pane pane = new Pane();
        pane.key = row.key();
        pane.start = same.stream().mapToLong(p -> p.start).reduce(start, Math::min);
        pane.end = same.stream().mapToLong(p -> p.end).reduce(end, Math::max);
        if (isGivenUp(pane.end) && !again) {
            return false;
        }
        for (Pane old : same) {
            List.of(0, 1).forEach(side -> pane.rows.get(side).addAll(old.rows.get(side)));
            pane.earlier.addAll(old.emitted());
        }
        pane.rows.get(argument).add(row);
        pane.behind = pane.end - 1 <= now();
        panes.removeAll(same);
        return panes.add(pane);
    }

    @Override
    public void settle() {
        panes.stream().filter(Pane::hasWithdrawn).toList().forEach(this::rebuild);
    }

    /** Rebuilds a pane from its remaining records. A session may split, and a pane may disappear. */
    private void rebuild(Pane pane) {
        panes.remove(pane);
        long gap = assigner.getGapMs();
        for (int side = 0; side < 2; side++) {
            for (LocalRunner.Row row : pane.rows.get(side)) {
                if (!row.label().isWithdrawn()) {
                    add(side, row, gap > 0 ? row.time() : pane.start, gap > 0 ? row.time() + gap : pane.end, true);
                }
            }
        }
        for (Emitted old : pane.emitted()) {
            panes.stream().filter(p -> p.key.equals(pane.key) && pane.start <= p.start && p.end <= pane.end)
                    .filter(p -> p.start < old.window.getEnd() && old.window.getStart() < p.end).min(Comparator.comparingLong(p -> p.start))
                    .ifPresentOrElse(heir -> heir.earlier.add(old), () -> old.stamp.withdrawn = true);
        }
    }

    @Override
    public void fire() throws Exception {
        panes.sort(Comparator.<Pane>comparingLong(p -> p.end).thenComparing(p -> p.key, ByteString.unsignedLexicographicalComparator()));
        for (Pane pane : panes.stream().filter(p -> p.stamp == null).toList()) {
            if (pane.end - 1 <= now()) {
                emit(pane);
            } else { // an open session must not let the results that it replaces become final
                pane.earlier.stream().filter(old -> isGivenUp(old.window.getEnd())).forEach(old -> old.stamp.withdrawn = true);
            }
        }
        panes.stream().filter(pane -> isGivenUp(pane.end)).forEach(pane -> expiredEnds.put(pane.key, pane.end));
        panes.removeIf(pane -> isGivenUp(pane.end));
    }

    private void emit(Pane pane) throws Exception {
        boolean revised = pane.behind || !pane.earlier.isEmpty();
        pane.stamp = new LocalLabel.Stamp(pane.earlier.stream().map(Emitted::stamp).toList());
        pane.stamp.requested = lateness > 0 && pane.end - 1 <= runner.dataTimes[index];
        LocalLabel label = assigner.getProcessingTime() ? LocalLabel.PLAIN : new LocalLabel(pane.stamp, revised);
        if (step.hasJoin()) {
            join(pane, label);
        } else {
            List<TimeWindow> replaces = assigner.getGapMs() > 0 ? pane.earlier.stream().map(Emitted::window).toList() : List.of();
            runner.begin(index, new LocalRunner.Row(pane.key, valueOf(ordered(pane.rows.get(0))), pane.end - 1,
                    new TimeWindow(pane.start, pane.end), null, revised ? new Revision(replaces) : null, label));
        }
        pane.stamp.takeOver();
    }

    /**
     * Returns records in the order in which a node passes them. For accumulators, that is slice by slice, and in order of arrival
     * within each slice.
     */
    private List<LocalRunner.Row> ordered(List<LocalRunner.Row> rows) {
        if (!step.getWindow().hasFold()) {
            boolean byArrival = runner.strict || !step.getWindow().getAccumulatorType().isEmpty();
            return rows.stream().sorted(Comparator.<LocalRunner.Row>comparingLong(row -> byArrival ? 0 : row.time())
                    .thenComparing(arrivals::get)).toList();
        }
        return assigner.getSizeMs() == 0 || assigner.getProcessingTime() ? rows
                : rows.stream().sorted(Comparator.comparingLong(row -> aligned.slice(row.time()).getStart())).toList();
    }

    private void join(Pane pane, LocalLabel label) throws Exception {
        List<LocalRunner.Row> lefts = ordered(pane.rows.get(0));
        List<LocalRunner.Row> rights = ordered(pane.rows.get(1));
        if (!lefts.isEmpty() && !rights.isEmpty() && JoinKeys.canMatch(pane.key)) {
            for (LocalRunner.Row left : lefts) {
                for (LocalRunner.Row right : rights) {
                    runner.pair(index, left, right, pane.end - 1, label);
                }
            }
            return;
        }
        if (step.getJoin().getLeftOuter()) {
            for (LocalRunner.Row left : lefts) {
                runner.pair(index, left, null, pane.end - 1, label);
            }
        }
        if (step.getJoin().getRightOuter()) {
            for (LocalRunner.Row right : rights) {
                runner.pair(index, null, right, pane.end - 1, label);
            }
        }
    }

    private byte[] valueOf(List<LocalRunner.Row> rows) throws Exception {
        Aggregate kind = step.getWindow().getAggregate();
        List<byte[]> values = rows.stream().map(LocalRunner.Row::value)
                .filter(one -> one != null || kind == Aggregate.AGGREGATE_UNSPECIFIED).toList();
        byte[] value = Port.BYTES_LIST.encode(values);
        if (step.getWindow().hasFold()) {
            value = Port.BYTES_LIST.encode(List.of(runner.fold(step.getWindow().getFold(), value)));
        } else if (values.isEmpty()) {
            value = null;
        } else if (kind != Aggregate.AGGREGATE_UNSPECIFIED && step.getWindow().getType().equals("int64")) {
            LongSummaryStatistics all = Types.LONG.asList().decode(value).stream().mapToLong(n -> n).summaryStatistics();
            value = Types.LONG.encode(kind == Aggregate.AGGREGATE_MIN ? all.getMin()
                    : kind == Aggregate.AGGREGATE_MAX ? all.getMax() : all.getSum()); // a count is a sum of ones
        } else if (kind != Aggregate.AGGREGATE_UNSPECIFIED) {
            DoubleSummaryStatistics all = Types.DOUBLE.asList().decode(value).stream().mapToDouble(n -> n).summaryStatistics();
            value = Types.DOUBLE.encode(kind == Aggregate.AGGREGATE_MIN ? all.getMin() : kind == Aggregate.AGGREGATE_MAX ? all.getMax()
                    : kind == Aggregate.AGGREGATE_SUM ? all.getSum() : all.getAverage());
        }
        return value;
    }
}
