package io.holdfast.types;

import io.holdfast.runtime.Shape;
import io.holdfast.runtime.Warnings;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.*;

/** Says which part of a value is not restored exactly from its bytes. The message names classes and fields, but no content. */
final class Loss extends IOException {
    private static final int TREE_DEPTH = 32;

    private final String what;
    private final transient Field field;

    Loss(String what) {
        this(what, null);
    }

    private Loss(String what, Field field) {
        super((field == null ? "" : "the field " + field.getName() + " of " + field.getDeclaringClass().getName() + ": ") + what);
        this.what = what;
        this.field = field;
    }

    /** Returns this loss with the field in which the loss was found. If fields are nested, the innermost field is reported. */
    Loss in(Field outer) {
        return field != null ? this : new Loss(what, outer);
    }

    @Override
    public synchronized Throwable fillInStackTrace() {
        return this; // most losses only cause a value to be written in the exact form
    }

    /** Refuses a value between steps or in state. Plain JSON must keep its bytes, so there the loss only causes a warning. */
    void report(Object value, Form form) throws IOException {
        if (form != Form.PLAIN) {
            throw Tagged.refusal(value, this);
        }
        Warnings.once("a " + value.getClass().getName() + " does not arrive as it was sent: " + getMessage()
                + ". Keys and values for other programs are plain JSON: make them of fields that JSON can hold");
    }

    /** Compares the classes and fields of a value and of its decoded copy. Returns null if nothing was lost. */
    static Loss between(Object sent, Object arrived) {
        return new Comparison().of(sent, arrived, 0);
    }

    private static final class Comparison {
        /** The objects seen so far. The set is null until the value is nested so deeply that it may be cyclic. */
        private Set<Object> seen;

        Loss of(Object sent, Object arrived, int depth) {
            if (sent == arrived) {
                return null;
            } else if (sent == null || arrived == null) {
                return new Loss(sent == null ? "null comes back as a value" : "its content comes back as null");
            }
            seen = seen == null && depth > TREE_DEPTH ? Collections.newSetFromMap(new IdentityHashMap<>()) : seen;
            Shape shape = Shape.of(sent.getClass());
            boolean container = sent instanceof Collection<?> || sent instanceof Map<?, ?>;
            if (container ? !shape.mayArriveAs(arrived.getClass()) && sent.getClass() != arrived.getClass()
                    : sent.getClass() != arrived.getClass()) {
                return new Loss("a " + sent.getClass().getName() + " comes back as a " + arrived.getClass().getName());
            } else if (seen != null && !Shape.isScalar(sent.getClass()) && !seen.add(sent)) {
                return null;
            }
            Loss loss = null;
            if (container || sent instanceof Object[] || sent instanceof Optional<?> || sent instanceof Map.Entry<?, ?> && shape.ofJdk) {
                loss = ofParts(Exact.partsOf(sent), Exact.partsOf(arrived), depth);
            } else if (!shape.open && !Objects.deepEquals(sent, arrived) && !(Exact.printsItsContent(sent)
                    && sent.toString().equals(arrived.toString()))) {
                loss = new Loss("a " + sent.getClass().getName() + " comes back with different content");
            }
            return loss != null || sent.getClass() != arrived.getClass() ? loss : ofFields(shape, sent, arrived, depth);
        }

        private Loss ofParts(List<?> sent, List<?> arrived, int depth) {
            Loss loss = sent.size() == arrived.size() ? null : new Loss("it comes back with a different number of elements");
            for (int i = 0; loss == null && i < sent.size(); i++) {
                loss = of(sent.get(i), arrived.get(i), depth + 1);
            }
            return loss;
        }

        private Loss ofFields(Shape shape, Object sent, Object arrived, int depth) {
            for (Field each : shape.fields) {
                Loss loss = of(Fields.read(each, sent), Fields.read(each, arrived), depth + 1);
                if (loss != null) {
                    return loss.in(each);
                }
            }
            return null;
        }
    }
}
