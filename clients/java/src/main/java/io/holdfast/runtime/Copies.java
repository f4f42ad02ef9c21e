package io.holdfast.runtime;

import java.io.*;
import java.util.ArrayList;
import java.util.List;

/** Copies functions, so that subtasks and attempts do not share their fields. Objects that are not serializable are shared. */
final class Copies {
    private record Shared(int index) implements Serializable {}

    private Copies() {}

    @SuppressWarnings("unchecked")
    static <T> T of(Object original) throws IOException, ClassNotFoundException {
        List<Object> shared = new ArrayList<>();
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream out = new ObjectOutputStream(bytes) {
            {
                enableReplaceObject(true);
            }

            @Override
            protected Object replaceObject(Object part) {
                return part instanceof Serializable || !shared.add(part) ? part : new Shared(shared.size() - 1);
            }
        }) {
            out.writeObject(original);
        }
        try (ObjectInputStream in = new ObjectInputStream(new ByteArrayInputStream(bytes.toByteArray())) {
            {
                enableResolveObject(true);
            }

            @Override
            protected Object resolveObject(Object part) {
                return part instanceof Shared place ? shared.get(place.index) : part;
            }

            @Override
            protected Class<?> resolveClass(ObjectStreamClass type) throws IOException, ClassNotFoundException {
                try {
                    return Class.forName(type.getName(), false, Thread.currentThread().getContextClassLoader());
                } catch (ClassNotFoundException e) {
                    return super.resolveClass(type);
                }
            }
        }) {
            return (T) in.readObject();
        }
    }
}
