package io.holdfast.runtime;

import io.holdfast.simple.v1.Input;
import io.holdfast.simple.v1.Partitioning;
import io.holdfast.simple.v1.Step;
import io.holdfast.simple.v1.Watermarks;
import java.util.*;

/**
 * Assigns watermark strategies to sources. A program may assign timestamps anywhere after stateless functions, but only the
 * source generates watermarks. A source can have only one strategy, and timestamps must be assigned in the source's own subtasks.
 */
public final class Timing {
    /** The strategies that a source has been given so far. */
    private static final class Told {
        boolean assigns;
        Watermarks watermarks;
        int readings = 1;
    }

    private static final String TWO_STRATEGIES = "a source has two watermark strategies, and the second would replace the first on "
            + "all of its branches. Keep one, or call fromSource once for each strategy, or call env.enableFlinkSemantics()";

    private final Graph graph;
    /** The nodes after which an assigner has replaced the strategy of their source. No other branch may leave before it. */
    private final List<Node> replaced = new ArrayList<>();
    private final Map<Node, Told> sources = new HashMap<>();
    /**
     * The nodes that have been copied for another strategy, or whose table a query follows by itself. Such a node is removed from
     * the graph if nothing else consumes its output.
     */
    private final Set<Node> copied = new HashSet<>();

    Timing(Graph graph) {
        this.graph = graph;
    }

    /**
     * Sets a strategy on the source that feeds {@code node}, and returns the node that the strategy's assigner should follow. If
     * the source already has another strategy, the result is a copy of {@code node} that follows a second reader of the source.
     * {@code watermarks} is null for the defaults.
     */
    public Node tell(Node node, Watermarks watermarks, boolean assigns, Modes modes) {
        Node source = sourceOf(node);
        if (!source.arguments.isEmpty()) {
            throw new IllegalStateException("event time comes from a source: assign timestamps before a window, a join or connect");
        } else if (watermarks == null && !assigns) {
            return node;
        }
        Told told = sources.get(source);
        if (told != null && (modes.flink() || assigns && told.assigns)) {
            Node copy = copy(node, assigns, "-time-" + ++told.readings);
            return tell(copy, watermarks, assigns, modes);
        } else if (told != null && watermarks != null && told.watermarks != null && !watermarks.equals(told.watermarks)) {
            if (!assigns) {
                throw new IllegalStateException(TWO_STRATEGIES);
            }
            replaced.add(node);
        }
        told = sources.computeIfAbsent(source, any -> new Told());
        told.assigns |= assigns;
        if (watermarks != null) {
            told.watermarks = watermarks;
            setWatermarks(source.step, watermarks);
        }
        return node;
    }

    private static void setWatermarks(Step.Builder source, Watermarks watermarks) {
        switch (source.getKindCase()) {
            case KAFKA_SOURCE -> source.setKafkaSource(source.getKafkaSource().toBuilder().setWatermarks(watermarks));
            case CONNECTOR_SOURCE -> source.setConnectorSource(source.getConnectorSource().toBuilder().setWatermarks(watermarks));
            case PROGRAM_SOURCE -> source.setProgramSource(source.getProgramSource().toBuilder().setWatermarks(watermarks));
            default -> source.setGivenSource(source.getGivenSource().toBuilder().setWatermarks(watermarks));
        }
    }

    private static Node sourceOf(Node node) {
        return node.input() != null && node.step.hasFunction() ? sourceOf(node.input().from()) : node;
    }

    /**
     * Copies the path from the source to a node. The copy keeps only the last timestamp assigner on that path, or none if {@code
     * assignerFollows} is set.
     */
    private Node copy(Node node, boolean assignerFollows, String suffix) {
        copied.add(node);
        boolean assigns = node.step.getFunction().getAssignsTimestamps();
        Node.Edge in = node.input();
        Node from = in == null ? null : copy(in.from(), assignerFollows || assigns, suffix);
        if (assigns && assignerFollows) {
            return from;
        }
        Node copy = graph.add(new Node(in == null ? List.of() : List.of(new Node.Argument(
                List.of(new Node.Edge(from, in.tag(), in.routing())), node.arguments.get(0).type(), null))));
        copy.step.mergeFrom(node.step.build()).setUid(node.step.getUid().isEmpty() ? "" : node.step.getUid() + suffix);
        copy.function = node.function;
        copy.logic = node.logic;
        copy.kind = node.kind;
        copy.async = node.async;
        copy.source = node.source;
        copy.opener = node.opener;
        copy.onlyReads = node.onlyReads;
        copy.handsOver = node.handsOver;
        copy.follows = node.follows == null ? null : from;
        copy.policy = node.policy;
        copy.original = node.original;
        return copy;
    }

    /** Lets the graph do without these nodes, unless something consumes their output. */
    public void dropIfUnread(List<Node> nodes) {
        copied.addAll(nodes);
    }

    /** Refuses a branch that has lost its strategy to another branch. */
    void checkBranches() {
        for (Node last : replaced) {
            for (Node node = last; node != null; node = node.input() == null ? null : node.input().from()) {
                if (node.consumers > 1) {
                    throw new IllegalStateException(TWO_STRATEGIES);
                }
            }
        }
    }

    /** Removes the nodes that have been replaced by copies. */
    void prune(List<Node> nodes) {
        for (int i = nodes.size() - 1; i >= 0; i--) {
            if (nodes.get(i).consumers == 0 && copied.contains(nodes.get(i))) {
                nodes.remove(i).arguments.forEach(argument -> argument.edges().forEach(edge -> edge.from().consumers--));
            }
        }
    }

    /** Moves the steps between a source and its assigner into the subtasks of the source. */
    static void align(List<Node> heads) {
        for (Node head : heads) {
            if (!head.step.getFunction().getAssignsTimestamps()) {
                continue;
            }
            Node source = sourceOf(head);
            for (Node node = head; node != source; node = node.input().from().head) {
                Step.Builder step = node.step;
                Input in = step.getInputs(0);
                boolean dealt = in.getPartitioning() == Partitioning.PARTITIONING_REBALANCE;
                if (dealt || step.getParallelism() != 0 && step.getParallelism() != source.parallelism()) {
                    Warnings.once("functions before assignTimestampsAndWatermarks run in the subtasks of their source. To give them "
                            + "another parallelism or to rebalance their input, assign the timestamps first");
                }
                step.setParallelism(source.parallelism()).setInputs(0, dealt ? in.toBuilder().clearPartitioning().build() : in);
            }
        }
    }
}
