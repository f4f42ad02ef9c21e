import io.holdfast.*;
import io.holdfast.functions.*;
import io.holdfast.state.*;
import io.holdfast.time.*;
import io.holdfast.types.Types;
import java.time.Duration;
import java.time.ZoneId;
import java.util.*;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;

/** Makes the operators of a job with the public API. */
final class Builder {
    private final java.util.function.Function<Node, SingleOutputStreamOperator<Item>> source;
    private final BiConsumer<Node, SingleOutputStreamOperator<Item>> setPolicy;
    private DataStream<String> lines;
    /** Only a bare case has rows that race with values, so the table joins of other cases do not wait. */
    private final boolean bare;

    Builder(boolean bare, java.util.function.Function<Node, SingleOutputStreamOperator<Item>> source,
            BiConsumer<Node, SingleOutputStreamOperator<Item>> setPolicy) {
        this.bare = bare;
        this.source = source;
        this.setPolicy = setPolicy;
    }

    /** Returns the lines of all observed nodes. */
    DataStream<String> build(List<Node> nodes) {
        Map<String, DataStream<Item>> streams = new HashMap<>();
        for (Node node : nodes) {
            List<DataStream<Item>> in = node.in.stream().map(streams::get).toList();
            DataStream<Item> stream = node.kind.equals("union") ? in.get(0).union(in.get(1)) : operator(node, in);
            if (node.policy != null) {
                setPolicy.accept(node, (SingleOutputStreamOperator<Item>) stream);
            }
            streams.put(node.id, stream);
            if (node.observed) {
                observe(node.id, stream);
            }
        }
        return lines;
    }

    private void observe(String id, DataStream<Item> stream) {
        DataStream<String> more = stream.map(item -> id + " " + item.key + " " + item.tag.replace("_", "") + " " + item.n);
        lines = lines == null ? more : lines.union(more);
    }

    private static KeyedStream<Item, String> byKey(DataStream<Item> stream) {
        return stream.keyBy(item -> item.key, Types.STRING);
    }

    private static Duration ms(long count) {
        return Duration.ofMillis(count);
    }

    private static WindowAssigner assigner(Node node) {
        if (node.calendar != null) {
            return CalendarWindows.of(CalendarWindows.Unit.valueOf(node.calendar.toUpperCase(Locale.ROOT))).in(ZoneId.of(node.zone));
        }
        if (node.gap > 0) {
            return EventTimeSessionWindows.withGap(ms(node.gap));
        }
        return node.slide > 0 ? SlidingEventTimeWindows.of(ms(node.size), ms(node.slide), ms(node.offset))
                : TumblingEventTimeWindows.of(ms(node.size), ms(node.offset));
    }

    private SingleOutputStreamOperator<Item> operator(Node node, List<DataStream<Item>> in) {
        return switch (node.kind) {
            case "source" -> source.apply(node);
            case "map" -> in.get(0).map(node::map);
            case "filter" -> in.get(0).filter(item -> item.n % node.by != 0);
            case "split" -> in.get(0).flatMap(node::split);
            case "rekey" -> in.get(0).map(node::rekey);
            case "rebalance" -> in.get(0).rebalance().map(item -> item);
            case "final" -> in.get(0).finalResults().uid(node.id);
            case "async" -> AsyncDataStream.<Item, Item>orderedWait(in.get(0), (item, result) -> result.complete(List.of(node.map(item))),
                    1, TimeUnit.MINUTES, (int) node.by).uid(node.id);
            case "distinct" -> byKey(in.get(0)).distinct(ms(node.size)).uid(node.id);
            case "running", "lag", "tally" -> byKey(in.get(0)).map(new Running(node)).uid(node.id);
            case "timeout" -> byKey(in.get(0)).process(new Timeout(node)).uid(node.id);
            case "timers" -> byKey(in.get(0)).process(new Timers(node)).uid(node.id);
            case "window" -> window(node, byKey(in.get(0)));
            default -> join(node, byKey(in.get(0)), byKey(in.get(1))).apply(node::pair).uid(node.id);
        };
    }

    private JoinedStreams<Item, Item> join(Node node, KeyedStream<Item, String> first, KeyedStream<Item, String> second) {
        JoinedStreams<Item, Item> joined = switch (node.kind) {
            case "windowJoin" -> first.join(second).window(assigner(node));
            case "intervalJoin" -> first.intervalJoin(second).between(ms(node.lower), ms(node.upper));
            case "tableJoin" -> first.joinTable(second).deleteWhere(row -> row.n == Node.TOMBSTONE);
            default -> first.joinTableAsOf(second).deleteWhere(row -> row.n == Node.TOMBSTONE);
        };
        if (node.kind.equals("tableJoin") && !bare) {
            joined.waitForTable(false);
        }
        return node.full ? joined.fullOuter() : node.left ? joined.leftOuter() : joined;
    }

    private SingleOutputStreamOperator<Item> window(Node node, KeyedStream<Item, String> keyed) {
        if (node.count > 0) {
            return results(node, node.slide > 0 ? keyed.countWindow(node.count, node.slide) : keyed.countWindow(node.count)).uid(node.id);
        }
        WindowedStream<Item, String, TimeWindow> windowed = keyed.window(assigner(node)).allowedLateness(ms(node.lateness));
        if (node.early > 0) {
            windowed = windowed.earlyResults(ms(node.early));
        }
        if (node.aggregate.equals("top")) {
            return windowed.top(Node.RANKS, SortOrder.<Item>descending(item -> item.n)).uid(node.id)
                    .map(ranked -> new Item(ranked.value().key, Result.name(ranked.window()) + "#" + ranked.rank(), ranked.value().n));
        }
        if (!node.lateOutput) {
            return results(node, windowed).uid(node.id);
        }
        OutputTag<Item> late = new OutputTag<>(node.id + "-late") {};
        SingleOutputStreamOperator<Item> results = results(node, windowed.sideOutputLateData(late)).uid(node.id);
        observe(node.id + ".late", results.getSideOutput(late));
        return results;
    }

    private static <W extends Window> SingleOutputStreamOperator<Item> results(Node node, WindowedStream<Item, String, W> windowed) {
        // The nodes compute an Aggregation from numbers alone, so it cannot have a late output.
        Aggregation<Item, Long> builtIn = switch (node.lateOutput ? "" : node.aggregate) {
            case "count" -> Aggregation.count();
            case "sum" -> Aggregation.sum(item -> item.n, Types.LONG);
            case "min" -> Aggregation.min(item -> item.n, Types.LONG);
            case "max" -> Aggregation.max(item -> item.n, Types.LONG);
            case "nullable" -> Aggregation.sum(item -> item.n % 2 == 0 ? null : Long.valueOf(item.n), Types.LONG);
            default -> null;
        };
        if (builtIn != null) {
            return windowed.aggregate(builtIn, new Result<Long, W>(node));
        }
        return switch (node.aggregate) {
            case "kept", "ordered" -> windowed.process(new Result<Item, W>(node));
            case "reduce" -> windowed.reduce((a, b) -> {
                a.n += b.n;
                return a;
            }, new Result<Item, W>(node));
            default -> windowed.aggregate(new Figures(node.aggregate), new Result<Long, W>(node));
        };
    }

    /** The accumulator of {@link Figures}. */
    public static final class Sums {
        public long count, sum, odd, squares, least = Long.MAX_VALUE, most;
    }

    /** An aggregate of the program's own, which changes its accumulator in place. */
    public record Figures(String aggregate) implements AggregateFunction<Item, Sums, Long> {
        @Override
        public Sums createAccumulator() {
            return new Sums();
        }

        @Override
        public Sums add(Item item, Sums sums) {
            Sums one = new Sums();
            one.count = 1;
            one.sum = one.least = one.most = item.n;
            one.odd = item.n % 2 * item.n;
            one.squares = item.n * item.n % 1000;
            return merge(sums, one);
        }

        @Override
        public Sums merge(Sums a, Sums b) {
            a.count += b.count;
            a.sum += b.sum;
            a.odd += b.odd;
            a.squares += b.squares;
            a.least = Math.min(a.least, b.least);
            a.most = Math.max(a.most, b.most);
            return a;
        }

        @Override
        public Long getResult(Sums sums) {
            return Map.of("count", sums.count, "sum", sums.sum, "min", sums.least, "max", sums.most,
                    "own", sums.squares + sums.count, "named", sums.sum * 7 + sums.count, "nullable", sums.odd == 0 ? 998 : sums.odd).get(aggregate);
        }
    }

    /** Makes an item of the numbers or the items of a window. */
    static final class Result<V, W extends Window> extends ProcessWindowFunction<V, Item, String, W>
            implements WindowFunction<V, Item, String, W> {
        private final Node node;

        Result(Node node) {
            this.node = node;
        }

        @Override
        public void process(String key, Context context, Iterable<V> values, Collector<Item> out) {
            apply(key, context.window(), values, out);
        }

        @Override
        public void apply(String key, W window, Iterable<V> values, Collector<Item> out) {
            long n = 0;
            for (V value : values) {
                long next = value instanceof Item item ? item.n : value == null ? 998 : (Long) value;
                n = node.aggregate.equals("ordered") ? (n * 31 + next) % 1000003 : n + next;
            }
            out.collect(new Item(key, window instanceof TimeWindow own ? name(own) : "#", n));
            node.check(n);
        }

        private static String name(TimeWindow window) {
            return (window.getStart() - Node.ORIGIN) + ".." + (window.getEnd() - Node.ORIGIN);
        }
    }

    /** The function of the kinds running, lag and tally. It fails after it has changed its state. */
    static final class Running extends RichMapFunction<Item, Item> {
        private final Node node;
        private transient ValueState<Item> last;

        Running(Node node) {
            this.node = node;
        }

        @Override
        public void open(OpenContext context) {
            last = getRuntimeContext().getState(new ValueStateDescriptor<>("last", Item.class));
        }

        @Override
        public Item map(Item item) throws Exception {
            long n = item.n;
            long before = last.value() == null ? 0 : last.value().n;
            if (node.kind.equals("running")) {
                item.n = (before + n) % 1000;
            } else if (node.kind.equals("tally")) {
                item.n = before + 1;
                item.tag = "#" + item.n;
            }
            last.update(item);
            node.check(n);
            return node.kind.equals("lag") ? new Item(item.key, item.tag, (31 * before + n) % 1000) : item;
        }
    }

    /** Emits the sum of a key's items once the key has been silent for a size. Each item moves its timer. */
    static final class Timeout extends KeyedProcessFunction<String, Item, Item> {
        private final Node node;
        private transient ValueState<Long> due;
        private transient ValueState<Long> sum;

        Timeout(Node node) {
            this.node = node;
        }

        @Override
        public void open(OpenContext context) {
            due = getRuntimeContext().getState(new ValueStateDescriptor<>("due", Long.class));
            sum = getRuntimeContext().getState(new ValueStateDescriptor<>("sum", Long.class));
        }

        @Override
        public void processElement(Item item, Context context, Collector<Item> out) throws Exception {
            if (due.value() != null) {
                context.timerService().deleteEventTimeTimer(due.value());
            }
            due.update(context.timestamp() + node.size);
            context.timerService().registerEventTimeTimer(due.value());
            sum.update((Objects.requireNonNullElse(sum.value(), 0L) + item.n) % 1000);
            node.check(item.n);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<Item> out) throws Exception {
            out.collect(new Item(context.getCurrentKey(), "@" + (time - Node.ORIGIN), sum.value()));
            due.clear();
            sum.clear();
        }
    }

    /** Holds each item back until the next multiple of a size. A second timer just after that is deleted by the first. */
    static final class Timers extends KeyedProcessFunction<String, Item, Item> {
        private final Node node;
        private transient MapState<Long, String> waiting;

        Timers(Node node) {
            this.node = node;
        }

        @Override
        public void open(OpenContext context) {
            waiting = getRuntimeContext().getMapState(new MapStateDescriptor<>("waiting", Long.class, String.class));
        }

        @Override
        public void processElement(Item item, Context context, Collector<Item> out) throws Exception {
            long due = (context.timestamp() / node.size + 1) * node.size;
            waiting.put(due, Objects.toString(waiting.get(due), "") + item.n + " ");
            context.timerService().registerEventTimeTimer(due);
            context.timerService().registerEventTimeTimer(due + 1);
        }

        @Override
        public void onTimer(long due, OnTimerContext context, Collector<Item> out) throws Exception {
            if (due % node.size != 0) {
                out.collect(new Item(context.getCurrentKey(), "decoy", 1));
            } else if (context.timerService().currentWatermark() >= due) { // as a function that sorts by time would ask
                String numbers = waiting.get(due);
                waiting.remove(due);
                context.timerService().deleteEventTimeTimer(due + 1);
                for (String n : numbers.split(" ")) {
                    out.collect(new Item(context.getCurrentKey(), "@" + (due - Node.ORIGIN), Long.parseLong(n)));
                    node.check(Long.parseLong(n));
                }
            }
        }
    }
}
