package io.holdfast.runtime;

import io.holdfast.simple.v1.*;
import io.holdfast.types.Fields;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The times, metrics and samples of the functions of one task. The connection's reporter thread calls {@code charge} and {@code
 * report}.
 */
final class Probe {
    static final int IDLE = -1;
    /**
     * The maximum length of a sample. This length exceeds the node's own limit, so that the node notices a long sample and marks
     * the sample as truncated.
     */
    private static final int TEXT_LENGTH = 1025;
    private static final int DEPTH = 3;

    private static final class Measured {
        private final Node node;
        private final Metrics metrics;
        private long busyNanos;

        Measured(Node node, Metrics metrics) {
            this.node = node;
            this.metrics = metrics;
        }
    }

    /** For each peeked name, how many more samples to take in the current call. It is null while nobody peeks. */
    Map<String, Integer> peeks;
    private final List<Sample> samples = new ArrayList<>();
    private final List<Measured> functions = new CopyOnWriteArrayList<>();
    private final AtomicInteger running = new AtomicInteger(IDLE);
    private final AtomicInteger metricCount = new AtomicInteger();

    /** Adds a function, and returns its index. */
    int add(Node node) {
        functions.add(new Measured(node, new Metrics(metricCount)));
        return functions.size() - 1;
    }

    Metrics metrics(int function) {
        return functions.get(function).metrics;
    }

    /** Notes which function runs from now on. An opaque store costs no more than a plain one, and is never optimized away. */
    void enter(int function) {
        running.setOpaque(function);
    }

    int running() {
        return running.getPlain();
    }

    /** Returns the start of a failure's message, which names the running function if the step's uid does not. */
    String culprit() {
        int function = running();
        String uid = function > 0 && function < functions.size() ? functions.get(function).node.fusedUid() : "";
        return uid.isEmpty() ? "" : "in the function " + uid + ": ";
    }

    /** Charges the time since the last sample to the function that is running. */
    void charge(long nanos) {
        int function = running.getOpaque();
        if (function != IDLE && function < functions.size()) {
            functions.get(function).busyNanos += nanos;
        }
    }

    List<FunctionReport> report(int instance) {
        return functions.stream().map(f -> f.metrics.report().setInstance(instance).setName(f.node.label())
                .setBusyMs(TimeUnit.NANOSECONDS.toMillis(f.busyNanos)).build()).toList();
    }

    /** Starts a call. */
    void begin(Call call) {
        peeks = call.getPeeksCount() == 0 ? null : new HashMap<>(call.getPeeksMap());
        samples.clear();
        enter(0);
    }

    /**
     * Samples a value that a function emitted for row {@code cause} of the call. It takes one sample for each of {@code names}
     * that a peek wants.
     */
    void sample(Set<String> names, Object value, int cause) {
        for (String name : names) {
            if (peeks.getOrDefault(name, 0) > 0) {
                peeks.merge(name, -1, Integer::sum);
                String text = shown(value, DEPTH);
                samples.add(Sample.newBuilder().setFunction(name).setCause(cause)
                        .setValue(text.substring(0, Math.min(text.length(), TEXT_LENGTH))).build());
            }
        }
    }

    List<Sample> samples() {
        return samples;
    }

    /**
     * Formats a value as text. If the value's class has no toString, the text lists the value's fields. Formatting never fails
     * the job.
     */
    private static String shown(Object value, int depth) {
        try {
            if (value instanceof byte[] bytes) {
                return shown(bytes);
            } else if (value != null && value.getClass().isArray()) {
                String nested = Arrays.deepToString(new Object[] {value});
                return nested.substring(1, nested.length() - 1);
            } else if (value == null || depth == 0 || value.getClass().getMethod("toString").getDeclaringClass() != Object.class) {
                return "" + value;
            }
            StringJoiner fields = new StringJoiner(", ", value.getClass().getSimpleName() + "[", "]");
            for (Field field : Fields.all(value.getClass()).filter(f -> !Modifier.isStatic(f.getModifiers())).toList()) {
                fields.add(field.getName() + "=" + shown(field.get(value), depth - 1));
            }
            return fields.toString();
        } catch (ReflectiveOperationException | RuntimeException | StackOverflowError e) {
            return "(a " + value.getClass().getName() + " that cannot be shown: " + e + ")";
        }
    }

    private static String shown(byte[] bytes) {
        String text = new String(bytes, StandardCharsets.UTF_8);
        return Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8)) ? text
                : "(" + bytes.length + " bytes, not UTF-8) 0x" + HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, TEXT_LENGTH));
    }
}
