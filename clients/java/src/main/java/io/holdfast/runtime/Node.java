package io.holdfast.runtime;

import io.holdfast.connectors.CommittedSink;
import io.holdfast.functions.*;
import io.holdfast.simple.v1.FunctionKind;
import io.holdfast.simple.v1.JoinKind;
import io.holdfast.simple.v1.Partitioning;
import io.holdfast.simple.v1.Step;
import io.holdfast.types.TypeInformation;
import java.util.*;
import java.util.function.UnaryOperator;

/** One operation of a program: a function, or a step that the cluster's nodes run themselves. */
public final class Node {
    /** Gives a value to a function. */
    public interface Logic<F, I, O> {
        void process(F function, I value, Stage<O> stage) throws Exception;
    }

    /**
     * How records are routed to subtasks. The selector and its type are null without keys, and the partitioner is null unless the
     * partitioning is custom.
     */
    public record Routing(Partitioning partitioning, KeySelector<?, ?> selector, TypeInformation<?> keyType, Partitioner<?> custom) {
        public static final Routing FORWARD = new Routing(Partitioning.PARTITIONING_UNSPECIFIED, null, null, null);
    }

    /**
     * An output of a node: the side output with a tag, or the main output if there is no tag. {@code revisions} is set by
     * withRevisions.
     */
    public record Edge(Node from, String tag, Routing routing, boolean revisions) {
        public Edge(Node from, String tag, Routing routing) {
            this(from, tag, routing, false);
        }

        /** Reports whether the program has asked for revisions here, or before the stateless functions that lead here. */
        boolean wantsRevisions() {
            boolean stateless = from.function != null && from.keyType() == null && from.async == null
                    && !(from.function instanceof CheckpointedFunction);
            return revisions || stateless && from.arguments.stream().flatMap(in -> in.edges.stream()).anyMatch(Edge::wantsRevisions);
        }
    }

    /**
     * An input stream of a node. If {@code project} is set, the result of {@code project} is sent instead of each value.
     * {@code side} is null unless the node is a join.
     */
    public record Argument(List<Edge> edges, TypeInformation<?> type, MapFunction<?, ?> project, JoinKeys.Side side) {
        public Argument(List<Edge> edges, TypeInformation<?> type, MapFunction<?, ?> project) {
            this(edges, type, project, null);
        }

        public Argument {
            type = type == null ? null : type.asExact();
        }
    }

    /** Opens the copy of a function that is not a rich function, such as a schema. */
    public interface Opener {
        void open(Object function, Stage<?> stage) throws Exception;
    }

    /**
     * Where an output goes: to a node of the same step, or else out of the step. {@code onlyDecoded} is set if nothing but this
     * program's decoder looks into the bytes that leave the step.
     */
    record Link(String tag, Node next, int output, Routing routing, Argument argument, boolean onlyDecoded) {}

    /** The tag of the records that came too late for a window. */
    public static final String LATE = "late";

    /** The program's settings for the node's step. */
    public final Step.Builder step = Step.newBuilder();
    /** The node whose parallelism this node shares, unless this node sets its own. */
    public Node follows;
    /** For a window, the function that computes the window's accumulators, if any. */
    public Node fold;
    /** The settings of a window that keeps one accumulator and has no fold. It is null for other nodes. */
    public WindowAccumulators.Spec accumulators;
    /** The type of a window's accumulators, or null if it stores values. {@code reduces} is set if they are values of its input. */
    public TypeInformation<?> accumulatorType;
    public boolean reduces;
    /** For a function whose input is lists of a window's values, the type of those values. Otherwise null. */
    public TypeInformation<?> elements;
    /** The settings of an asynchronous function, or null for other nodes. */
    public AsyncCalls.Spec async;
    /** The function of a sink of committed output, or null for other nodes. */
    public CommittedSink<?> committed;
    /** For a program-defined source, a node outside the plan that holds the source's function and value type. Otherwise null. */
    Node source;
    /** Opens the function's copy. It is null for most functions. */
    public Opener opener;
    /**
     * Set if the function does not change its input, keep it, or pass it to another function. The input then need not be copied.
     */
    public boolean onlyReads;
    /** Set if the function decodes its output from bytes, and does not keep the output. The next function then needs no copy. */
    public boolean handsOver;
    /** The kind of the program's function, for the checks of changes. It is null for other nodes. */
    public FunctionKind kind;
    /** The node that the program created. That is this node, unless this is a copy for another watermark strategy. */
    Node original = this;
    Graph graph;
    /** The node's own policy, or null if the job's policy applies. */
    Policy policy;
    final List<Argument> arguments;
    final List<Link> links = new ArrayList<>();
    Object function;
    List<Logic<?, ?, ?>> logic;
    /**
     * The first node of this node's step. The next two fields hold the index of that step and, in a first node, the number of the
     * step's outputs.
     */
    Node head = this;
    int index;
    int outputs;
    int consumers;
    /** The key type of a function that is attached to another program's job, and so has no edges. */
    TypeInformation<?> attachedKeys;
    /** The node that holds the uid and the name of this node's operator. */
    private Node owner = this;
    /** Set if this node produces the output of the operator in {@code owner}. */
    private boolean emits = true;
    private final String callSite = Program.callSite();

    public Node(List<Argument> arguments) {
        this.arguments = arguments;
        arguments.forEach(argument -> argument.edges.forEach(edge -> edge.from.consumers++));
    }

    /** Makes this node call the given function. {@code logicOfArguments} holds the logic for each argument. */
    public Node calls(Object code, List<Logic<?, ?, ?>> logicOfArguments) {
        function = Objects.requireNonNull(code, "the function is null");
        logic = logicOfArguments;
        step.setFunction(io.holdfast.simple.v1.Function.getDefaultInstance());
        return this;
    }

    /**
     * Marks this node as part of another node's operator. {@code emitsForIt} says whether this node produces that operator's
     * output.
     */
    public void partOf(Node operator, boolean emitsForIt) {
        if (operator != this) {
            owner = operator;
            emits = emitsForIt;
            if (emits && input() != null && input().from.owner == operator) {
                input().from.emits = false; // the previous node only decodes for this one
            }
        }
    }

    /** Returns the uid that the program has given this function if it runs in the step of another one, or else "". */
    String fusedUid() {
        return head == this ? "" : step.getUid();
    }

    /** Returns the name for display: the operator's uid, name or function class, or the source line that added the operator. */
    String label() {
        String given = owner.step.getUid().isEmpty() ? owner.step.getName() : owner.step.getUid();
        Class<?> type = function.getClass();
        boolean hasName = !type.isSynthetic() && !type.isAnonymousClass() && !type.getName().startsWith("io.holdfast.");
        return !given.isEmpty() ? given : hasName ? type.getSimpleName() : original.callSite;
    }

    /**
     * Returns the names under which a peek shows this function's output: the function's label, and the uids of the steps that the
     * function stands for.
     */
    Set<String> peekNames() {
        Set<String> names = new HashSet<>(emits ? Set.of(label()) : Set.of());
        for (Node node : emits ? List.of(this, owner) : List.of(this)) {
            if (node.head == node) {
                names.add(node.step.getUid().isEmpty() ? "step-" + node.index : node.step.getUid());
            }
        }
        return names;
    }

    /** Adds to the function's description in the plan. */
    public void declare(UnaryOperator<io.holdfast.simple.v1.Function.Builder> change) {
        step.setFunction(change.apply(step.getFunction().toBuilder()));
    }

    /** Sets the policy for the nodes of one operator, from this node back to {@code first}. */
    public void onError(Policy own, Node first) {
        policy = own;
        step.setOnError(own.declared());
        if (fold != null) {
            fold.policy = own;
        }
        if (this != first) {
            input().from.onError(own, first);
        }
    }

    /** Reports whether this node's policy is a retry policy that does not apply to the given exception. */
    boolean declines(Throwable thrown) {
        Policy applying = policy != null ? policy : graph.policy;
        return applying != null && applying.declines(thrown);
    }

    /** Returns the only edge that leads here, or null if there are none or several. */
    public Edge input() {
        return arguments.size() == 1 && arguments.get(0).edges.size() == 1 ? arguments.get(0).edges.get(0) : null;
    }

    /** Reports whether all values of the node have passed {@code asEvents}. The right side of a join does not count. */
    public boolean emitsEvents() {
        List<Edge> causes = arguments.stream().limit(step.hasJoin() ? 1 : arguments.size()).flatMap(in -> in.edges.stream()).toList();
        return kind == FunctionKind.FUNCTION_KIND_EVENTS || !causes.isEmpty() && !step.getBuiltIn().getName().equals("sql")
                && causes.stream().allMatch(edge -> edge.from.emitsEvents());
    }

    /** Reports whether the step keeps the values of an argument as rows, by their keys. */
    boolean keepsRows(int argument) {
        JoinKind join = step.getJoin().getKind();
        return step.hasJoin() && argument == 1 && (join == JoinKind.JOIN_KIND_TABLE || join == JoinKind.JOIN_KIND_TABLE_AS_OF)
                || !step.getConnectorSink().getPropertiesOrDefault("key", "").isEmpty()
                || !step.getBuiltIn().getPropertiesOrDefault("key", "").isEmpty();
    }

    /** Reports whether the step passes the values of its input on to the program without looking into them. */
    boolean passesValuesOn() {
        return step.hasFunction() || step.hasWindow() || step.hasJoin() && !step.getJoin().getMergesRows();
    }

    /** Returns the key type of the node's calls, or null if they have no keys. */
    TypeInformation<?> keyType() {
        List<Edge> edges = arguments.isEmpty() ? List.of() : arguments.get(0).edges;
        return edges.isEmpty() ? attachedKeys : edges.get(0).routing.keyType;
    }

    int parallelism() {
        return step.getParallelism() != 0 || follows == null ? step.getParallelism() : follows.parallelism();
    }
}
