package io.holdfast.runtime;

import io.holdfast.connectors.CommittedSink;
import io.holdfast.functions.*;
import io.holdfast.simple.v1.Partitioning;
import io.holdfast.simple.v1.Step;
import io.holdfast.types.TypeInformation;
import java.util.*;
import java.util.function.UnaryOperator;

/** One operation of a program: a function, or a step that the nodes do themselves. */
public final class Node {
    /** Gives a value to a function. */
    public interface Logic<F, I, O> {
        void process(F function, I value, Stage<O> stage) throws Exception;
    }

    /** How records find their subtask. The selector and its type are null without keys, the partitioner unless it is custom. */
    public record Routing(Partitioning partitioning, KeySelector<?, ?> selector, TypeInformation<?> keyType, Partitioner<?> custom) {
        public static final Routing FORWARD = new Routing(Partitioning.PARTITIONING_UNSPECIFIED, null, null, null);
    }

    /** An output of a node: the side output of a tag, or without one the main output. */
    public record Edge(Node from, String tag, Routing routing) {}

    /** A stream that a node takes. What {@code project} makes of a value is sent in its place, if there is such a function. */
    public record Argument(List<Edge> edges, TypeInformation<?> type, MapFunction<?, ?> project) {
        public Argument {
            type = type == null ? null : type.asExact();
        }
    }

    /** Prepares the copy of a function that is no rich function, such as a schema. */
    public interface Opener {
        void open(Object function, Stage<?> stage) throws Exception;
    }

    /** Where an output goes: to a node of the same step, or else out of the step. */
    record Link(String tag, Node next, int output, Routing routing, Argument argument) {}

    /** The tag of the records that came too late for a window. */
    public static final String LATE = "late";

    /** What the program has said of its step. */
    public final Step.Builder step = Step.newBuilder();
    /** The node whose parallelism it has, unless it has its own. */
    public Node follows;
    /** Of a window: the function that makes its accumulators, if it has one. */
    public Node fold;
    /** Of a window that keeps one accumulator and has no fold; else null. */
    public WindowAccumulators.Spec accumulators;
    /** Of a function whose input is lists of the values that a window has taken: the type of these values; else null. */
    public TypeInformation<?> elements;
    /** The settings of an asynchronous function; else null. */
    public AsyncCalls.Spec async;
    /** The function of a sink of committed output; else null. */
    public CommittedSink<?> committed;
    /** For a source of the program, a node outside the plan that has its function and the type of its values; else null. */
    Node source;
    /** Null for most functions. */
    public Opener opener;
    /** The function neither changes nor keeps its input, and passes it to no other function. It needs no copy. */
    public boolean onlyReads;
    /** The function has made its output of bytes, and does not keep it. The next function needs no copy. */
    public boolean handsOver;
    /** The node that the program has made: this one, unless it is a copy for another watermark strategy. */
    Node original = this;
    Graph graph;
    /** Null where the policy of the job applies. */
    Policy policy;
    final List<Argument> arguments;
    final List<Link> links = new ArrayList<>();
    Object function;
    List<Logic<?, ?, ?>> logic;
    /** The first node of its step, the index of that step, and in a first node the number of its outputs. */
    Node head = this;
    int index;
    int outputs;
    int consumers;
    /** The type of the keys of a function for the job of another program, which has no edges. */
    TypeInformation<?> attachedKeys;
    /** The node that has the uid and the name of the operator to which this one belongs. */
    private Node owner = this;
    /** Its output is what that operator emits. */
    private boolean emits = true;
    private final String callSite = Program.callSite();

    public Node(List<Argument> arguments) {
        this.arguments = arguments;
        arguments.forEach(argument -> argument.edges.forEach(edge -> edge.from.consumers++));
    }

    /** Makes it a function, with the logic for each argument. */
    public Node calls(Object code, List<Logic<?, ?, ?>> logicOfArguments) {
        function = Objects.requireNonNull(code, "the function is null");
        logic = logicOfArguments;
        step.setFunction(io.holdfast.simple.v1.Function.getDefaultInstance());
        return this;
    }

    /** Notes that this node is part of another one's operator, and whether its output is what that operator emits. */
    public void partOf(Node operator, boolean emitsForIt) {
        if (operator != this) {
            owner = operator;
            emits = emitsForIt;
            if (emits && input() != null && input().from.owner == operator) {
                input().from.emits = false; // it only decodes for this node
            }
        }
    }

    /** Returns the name for people: the operator's uid, its name, the class of its function, or where the program has added it. */
    String label() {
        String given = owner.step.getUid().isEmpty() ? owner.step.getName() : owner.step.getUid();
        Class<?> type = function.getClass();
        boolean hasName = !type.isSynthetic() && !type.isAnonymousClass() && !type.getName().startsWith("io.holdfast.");
        return !given.isEmpty() ? given : hasName ? type.getSimpleName() : original.callSite;
    }

    /** Returns the names under which a peek shows this function's output: its label, and the uids of the steps that it stands for. */
    Set<String> peekNames() {
        Set<String> names = new HashSet<>(emits ? Set.of(label()) : Set.of());
        for (Node node : emits ? List.of(this, owner) : List.of(this)) {
            if (node.head == node) {
                names.add(node.step.getUid().isEmpty() ? "step-" + node.index : node.step.getUid());
            }
        }
        return names;
    }

    /** Adds to what the plan says of its function. */
    public void declare(UnaryOperator<io.holdfast.simple.v1.Function.Builder> change) {
        step.setFunction(change.apply(step.getFunction().toBuilder()));
    }

    /** Gives a policy to the nodes of one operator: this one, and those before it back to the first. */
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

    /** Reports whether the policy for this node is a retry that is not meant for the exception. */
    boolean declines(Throwable thrown) {
        Policy applying = policy != null ? policy : graph.policy;
        return applying != null && applying.declines(thrown);
    }

    /** The only edge that leads here; null if there are none or several. */
    public Edge input() {
        return arguments.size() == 1 && arguments.get(0).edges.size() == 1 ? arguments.get(0).edges.get(0) : null;
    }

    /** The type of the keys of its calls; null without keys. */
    TypeInformation<?> keyType() {
        List<Edge> edges = arguments.isEmpty() ? List.of() : arguments.get(0).edges;
        return edges.isEmpty() ? attachedKeys : edges.get(0).routing.keyType;
    }

    int parallelism() {
        return step.getParallelism() != 0 || follows == null ? step.getParallelism() : follows.parallelism();
    }
}
