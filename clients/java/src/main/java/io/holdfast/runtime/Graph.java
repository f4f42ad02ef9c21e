package io.holdfast.runtime;

import io.holdfast.functions.*;
import io.holdfast.functions.ExecutionConfig;
import io.holdfast.kafka.KafkaRecordSerializationSchema;
import io.holdfast.simple.v1.FunctionKind;
import io.holdfast.simple.v1.Input;
import io.holdfast.simple.v1.Log;
import io.holdfast.simple.v1.ProgramSource;
import io.holdfast.simple.v1.Step;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.function.Supplier;

/** Holds the nodes of a program's graph, which are compiled into the steps of a plan. */
public final class Graph {
    public final Timing timing = new Timing(this);
    /** The policy that the program has given the job; null without one. */
    public Policy policy;
    /** The parallelism that the program has given the job, or else 1. */
    public int parallelism = 1;
    final ExecutionConfig config;
    /** The lines that functions have logged and that have not been sent to the node yet. */
    final BlockingQueue<Log> logLines = new ArrayBlockingQueue<>(100);
    /** The job's modes, or null until the graph is compiled. */
    Modes modes;
    private final List<Node> nodes = new ArrayList<>();
    private final List<Node> heads = new ArrayList<>();
    private final Supplier<Modes> settings;

    /** Creates a graph. The supplier is called when the graph is compiled. */
    public Graph(Supplier<Modes> settings, ExecutionConfig config) {
        this.settings = settings;
        this.config = config;
    }

    /** Adds a node. The nodes that feed it must already have been added. */
    public Node add(Node node) {
        node.graph = this;
        nodes.add(node);
        return node;
    }

    /** Adds a function for an operator of another program's job. */
    public void attach(String uid, TypeInformation<?> keys, TypeInformation<?> in, TypeInformation<?> out, Object function,
            Node.Logic<?, ?, ?> logic) {
        Node node = detached(in, out.asPlain(), function, logic);
        node.attachedKeys = keys == null ? Types.BYTES : keys;
        node.step.setUid(uid);
        node.declare(f -> f.setInputType(in.name()).setKeyType(keys == null ? "" : keys.name()));
    }

    /** Adds a function that no edge leads to or from. */
    public Node detached(TypeInformation<?> in, TypeInformation<?> out, Object function, Node.Logic<?, ?, ?> logic) {
        Node node = add(new Node(List.of(new Node.Argument(List.of(), in, null))).calls(function, List.of(logic)));
        node.declare(f -> f.setOutputType(out.name()));
        node.links.add(new Node.Link(null, null, 0, Node.Routing.FORWARD, new Node.Argument(List.of(), out, null), false));
        return node;
    }

    /** Adds a source whose function is a CursorSource or a SourceFunction. */
    public Node source(Object function, TypeInformation<?> type, long discoveryIntervalMs) {
        Node node = add(new Node(List.of()));
        node.step.setProgramSource(ProgramSource.newBuilder().setDiscoveryIntervalMs(discoveryIntervalMs));
        node.source = new Node(List.of(new Node.Argument(List.of(), type, null))).calls(function, List.of((f, value, out) -> { }));
        node.source.graph = this;
        return node;
    }

    /** Builds the steps. A graph is compiled only once. */
    public List<Step> compile() throws Exception {
        if (nodes.isEmpty()) {
            throw new IllegalStateException("the job has no steps: call fromSource or fromData first, and again after each execute");
        }
        modes = settings.get();
        timing.prune(nodes);
        timing.checkBranches();
        nameQueries();
        for (Node node : nodes) {
            if (node.function != null) {
                declare(node);
            } else if (node.source != null) {
                declare(node.source);
            }
            if (canFuse(node)) {
                fuse(node);
            } else {
                begin(node);
            }
        }
        Timing.align(heads);
        reportFusedUids();
        return heads.stream().map(Graph::stepOf).toList();
    }

    /** Gives the queries and their inputs uids that do not depend on the other steps. */
    private void nameQueries() {
        int unnamed = 0;
        for (Node node : nodes) {
            if (!node.step.getBuiltIn().getName().equals("sql")) {
                continue;
            }
            if (node.step.getUid().isEmpty()) {
                unnamed++;
                node.step.setUid(unnamed == 1 ? "sql" : "sql-" + unnamed);
            }
            for (Node.Edge edge : node.arguments.get(0).edges()) {
                Step.Builder input = edge.from().step;
                input.setUid(node.step.getUid() + "-from-" + input.getBuiltIn().getPropertiesOrThrow("name"));
            }
        }
    }

    /** Says which uids name no operator. Such functions have no state, so only their totals are missing. */
    private void reportFusedUids() {
        List<String> uids = nodes.stream().map(Node::fusedUid).filter(uid -> !uid.isEmpty()).toList();
        if (!uids.isEmpty()) {
            Warnings.once("the functions with the uids " + uids + " run inside the operator before them, and count in its totals. "
                    + "To make one an operator of its own, call startNewChain()");
        }
    }

    private static Step stepOf(Node head) {
        boolean prints = head.function instanceof Printer && head.step.getName().isEmpty();
        return prints ? head.step.clone().setName("Sink: Print").build() : head.step.build(); // the nodes know this name (T10)
    }

    /**
     * Reports whether the values of a node become rows that are kept by key: in the table of a join, in a sink with a key, or in a
     * keyed input of a query. Only functions without keys may be in between.
     */
    boolean feedsRows(Node from) {
        Set<Node> reached = new HashSet<>(List.of(from));
        for (Node node : nodes) {
            for (int i = 0; i < node.arguments.size(); i++) {
                if (node.arguments.get(i).edges().stream().noneMatch(edge -> reached.contains(edge.from()))) {
                    continue;
                }
                if (node.keepsRows(i)) {
                    return true;
                }
                if (node.function != null && node.keyType() == null && node.kind != FunctionKind.FUNCTION_KIND_EVENTS) {
                    reached.add(node);
                }
            }
        }
        return false;
    }

    /** Reports whether the changes of a node reach a consumer that keeps rows by key, or any sink or query as they are. */
    boolean isApplied(Node from) {
        return isApplied(from, false);
    }

    private boolean isApplied(Node from, boolean converted) {
        for (Node node : nodes) {
            for (int i = 0; i < node.arguments.size(); i++) {
                boolean follows = node.arguments.get(i).edges().stream().anyMatch(edge -> edge.from() == from);
                boolean takesThem = !converted && (node.function == null || node.kind == null && node.consumers == 0);
                if (follows && node.kind != FunctionKind.FUNCTION_KIND_EVENTS && (node.keepsRows(i) || takesThem
                        || isApplied(node, converted || node.kind == FunctionKind.FUNCTION_KIND_MAP))) {
                    return true;
                }
            }
        }
        return false;
    }

    Node head(int step) {
        return heads.get(step);
    }

    List<Node> committedSinks() {
        return heads.stream().filter(head -> head.committed != null).toList();
    }

    private static void declare(Node node) throws Exception {
        Object function = node.function;
        boolean keyed = node.keyType() != null;
        if (function instanceof AbstractProcessFunction<?, ?>) {
            Method onTimer = function.getClass().getMethod("onTimer", long.class, AbstractProcessFunction.OnTimerContext.class,
                    Collector.class);
            node.declare(f -> f.setTime(true).setTimers(keyed && onTimer.getDeclaringClass() != AbstractProcessFunction.class));
        }
        if (function instanceof FlatMapFunction<?, ?> || function instanceof CoFlatMapFunction<?, ?, ?>
                || function instanceof AbstractProcessFunction<?, ?> || node.async != null) {
            node.declare(f -> f.setFansOut(true));
        }
        if (function instanceof CheckpointedFunction || keyed && function instanceof AbstractRichFunction) {
            Task.declareStates(node);
        }
    }

    /** Reports whether a function can run in the same call as the previous function, which saves a round trip for each batch. */
    private static boolean canFuse(Node node) {
        Node.Edge in = node.input();
        io.holdfast.simple.v1.Function f = node.step.getFunction();
        if (node.function == null || in == null || in.from().function == null || in.routing() != Node.Routing.FORWARD
                || node.parallelism() != in.from().parallelism() || node.step.getNewChain() || f.getSink() || f.getSnapshots()
                || node.async != null || !Objects.equals(node.policy, in.from().policy)) {
            return false;
        }
        // All output of a step that assigns timestamps advances the watermark. So such a step has a single path, which ends at
        // the assigner.
        for (Node before = in.from(); f.getAssignsTimestamps() && before.function != null; before = before.input().from()) {
            if (before.consumers > 1 || before.input() == null) {
                return false;
            }
        }
        // If several functions consume the same output and may modify it, fuse only one. With object reuse, fused functions would
        // share the value.
        boolean taken = in.from().links.stream().anyMatch(link -> link.next() != null && !serializes(link.next()));
        return !in.from().head.step.getFunction().getAssignsTimestamps() && (serializes(node) || !taken);
    }

    private static boolean serializes(Node node) {
        return node.function instanceof KafkaRecordSerializationSchema<?> || node.function == Printer.FORMAT
                || node.function instanceof RowEncoder;
    }

    private static void fuse(Node node) {
        Node from = node.input().from();
        from.links.add(serializes(node) ? 0 : from.links.size(), new Node.Link(node.input().tag(), node, 0, null, null, false));
        node.head = from.head;
        node.head.declare(f -> f.mergeFrom(node.step.getFunction()));
    }

    /** Returns the kinds of the functions that a node's output has passed in the node's step. */
    private static List<FunctionKind> kindsUpTo(Node node) {
        List<FunctionKind> kinds = node == node.head ? new ArrayList<>() : kindsUpTo(node.input().from());
        if (node.kind != null) {
            kinds.add(node.kind);
        }
        return kinds;
    }

    private void begin(Node node) {
        node.index = heads.size();
        node.step.setParallelism(node.parallelism());
        heads.add(node);
        StoredClasses.describe(node);
        if (node.fold != null) {
            node.fold.partOf(node, false);
            node.step.setWindow(node.step.getWindow().toBuilder().setFold(node.fold.index));
        }
        for (int i = 0; i < node.arguments.size(); i++) {
            Node.Argument argument = node.arguments.get(i);
            for (Node.Edge edge : argument.edges()) {
                Node from = edge.from();
                Node.Routing routing = edge.routing();
                int output = from.function != null ? from.head.outputs++ : edge.tag() == null ? 0 : 1;
                from.links.add(0, new Node.Link(edge.tag(), null, output, routing, argument, node.passesValuesOn()));
                node.step.addInputs(Input.newBuilder().setStep(from.head.index).setOutput(output).setArgument(i)
                        .addAllFunctions(kindsUpTo(from)).setRevisions(edge.wantsRevisions())
                        .setPartitioning(routing.partitioning()).setKeyType(routing.keyType() == null ? "" : routing.keyType().name()));
            }
        }
    }
}
